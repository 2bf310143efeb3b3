import assert from 'node:assert/strict';
import { dataVmLines, dataVmsIn } from '../../../../driver/features/destroy/dataVms';
import { ownerHash, withOwnershipTag } from '../../../../operations/src/clients/proxmox/ownershipTag';

describe('the data VMs that a destroy keeps', () => {
  const [ours, theirs] = [ownerHash('our cluster'), ownerHash('another cluster')];
  const row = (vmid: number, name: string, tag: string, owner: string) => {
    const tags = withOwnershipTag(['prox-ops', 'home', tag], owner, vmid).join(';');
    return { type: 'qemu', node: 'pve1', vmid, name, tags } as never;
  };

  it('are listed with the command that deletes them, but not those of another cluster with the same name', () => {
    const rows = [row(1101, 'w1-data', 'data-of-w1', ours), row(1001, 'w1', 'worker', ours)];
    rows.push(row(2101, 'w1-data', 'data-of-w1', theirs));
    assert.deepEqual(dataVmLines(dataVmsIn(rows, 'home', ours)).slice(1), [
      '  w1-data, on pve1: qm set 1101 --protection 0 && qm destroy 1101',
    ]);
    assert.deepEqual(dataVmLines(dataVmsIn(rows, 'home', undefined)), []);
  });
});
