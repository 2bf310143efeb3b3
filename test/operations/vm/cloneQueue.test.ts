import assert from 'node:assert/strict';
import { CloneQueue } from '@prox-ops/operations/vm/cloneQueue';
import { ManualClock } from '../../support/manualClock';

describe('full clones of one update', () => {
  function site() {
    const clock = new ManualClock();
    const rows: { vmid: number; type: string; lock?: string }[] = [];
    const get = <T>(path: string) =>
      Promise.resolve((path === '/storage' ? [{ storage: 'ceph', shared: 1 }] : rows) as T);
    const queue = new CloneQueue({ get }, Object.assign(clock, { elapsed: () => clock.now() }));
    const begun: number[] = [];
    const ask = (vmId: number, host: string, storage: string) =>
      void queue.awaitTurn({ vmId, host, storage }).then(() => begun.push(vmId));
    return { clock, rows, begun, ask };
  }

  it('take turns on a shared storage, and on the local one of each host', async () => {
    const { clock, rows, begun, ask } = site();
    ask(1, 'thor', 'ceph');
    ask(2, 'odin', 'ceph');
    ask(3, 'thor', 'lvm');
    ask(4, 'odin', 'lvm');
    rows.push({ vmid: 1, type: 'qemu', lock: 'clone' });
    await clock.advance(60_000);
    assert.deepEqual(begun, [1, 3, 4]);
    delete rows[0]!.lock;
    await clock.advance(1_000);
    assert.deepEqual(begun, [1, 3, 4, 2]);
  });

  it('do not wait long for one that never begins', async () => {
    const { clock, begun, ask } = site();
    ask(1, 'thor', 'lvm');
    ask(2, 'thor', 'lvm');
    await clock.advance(10_000);
    assert.deepEqual(begun, [1]);
    await clock.advance(10_000);
    assert.deepEqual(begun, [1, 2]);
  });
});
