import assert from 'node:assert/strict';
import { stoppedVms } from '../../../driver/plan/stackStatus';

describe('driver/plan/stackStatus', () => {
  const vm = (vmid: number, status?: string) => ({ type: 'qemu', node: 'odin', vmid, ...(status && { status }) });
  const node = (name: string, ready: boolean) => ({ name, ready, schedulable: true, kubelet: '', talos: '' });

  it('reports why a node is not Ready if its VM is off, deleted, or on a host that is offline', async () => {
    const planned = ['runs', 'off', 'deleted', 'lost', 'new'].map((name, index) => ({ name, vmId: 101 + index }));
    const nodes = planned.slice(0, -1).map(({ name }) => node(name, false));
    const list = () => Promise.resolve([vm(101, 'running'), vm(102, 'stopped'), vm(104)]);
    assert.deepEqual(await stoppedVms(planned, { nodes }, { list }), [
      'off is down, because its VM 102 is stopped. To start it: npx prox-ops start',
      'deleted is down, because its VM 103 does not exist. To create it again: npx prox-ops roll --replace deleted',
      'lost is down, because its host odin is offline. Switch that host on.',
    ]);
  });

  it('needs no answer from Proxmox', async () => {
    const list = () => Promise.reject(new Error('odin did not answer'));
    const found = await stoppedVms([{ name: 'w1', vmId: 101 }], { nodes: [node('w1', false)] }, { list });
    assert.match(found.join(), /^Proxmox cannot be asked .*: odin did not answer/);
  });

  it('does not ask Proxmox if all nodes are Ready', async () => {
    const list = () => Promise.reject(new Error('expected no request'));
    assert.deepEqual(await stoppedVms([{ name: 'w1', vmId: 101 }], { nodes: [node('w1', true)] }, { list }), []);
  });
});
