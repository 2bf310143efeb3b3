import assert from 'node:assert/strict';
import { type NodeTarget, TalosError } from '@prox-ops/operations';
import { runningElsewhere } from '../../../driver/engine/repairs/otherProxmox';

describe('driver/engine/repairs/otherProxmox', () => {
  const node = (name: string, vmId: number) => ({ name, vmId, address: name }) as NodeTarget;
  const nodes = [node('c1', 1), node('w1', 2)];
  const names = async (vmIds: number[], ask: (address: string) => Promise<unknown>) =>
    (
      await runningElsewhere(
        nodes,
        vmIds.map((vmid) => ({ vmid })),
        ask,
      )
    ).map(({ name }) => name);

  it('finds nodes that run although this Proxmox does not have their VMs, as after a change of proxmox.endpoint', async () => {
    assert.deepEqual(await names([], () => Promise.resolve('v1.13.0')), ['c1', 'w1']);
    assert.deepEqual(await names([], () => Promise.reject(new TalosError('other', 'certificate has expired'))), [
      'c1',
      'w1',
    ]);
  });

  it('ignores nodes whose VMs exist, and those whose VMs were deleted', async () => {
    assert.deepEqual(await names([1, 2], () => assert.fail()), []);
    assert.deepEqual(await names([1], () => Promise.reject(new TalosError('unreachable', 'no answer'))), []);
    const heir = [node('w1', 2), { ...node('w2', 3), address: 'w1' }];
    assert.deepEqual(await runningElsewhere(heir, [{ vmid: 3 }], () => Promise.resolve('v1.13.0')), []);
    assert.deepEqual(await names([1], () => Promise.reject(new TalosError('foreign', 'in maintenance mode'))), []);
  });
});
