import assert from 'node:assert/strict';
import { claiming, LivedIn, ownedBy } from './livedIn';

const KEPT = { keepsDataDisk: true } as const;

describe('LINSTOR: the plan and the first step agree', () => {
  it('refuse a replica that a DaemonSet would still use after the drain', async () => {
    const home = new LivedIn();
    home.world.linstor.replica('pvc-1', 'w1', 1, { state: { in_use: true } });
    home.world.linstor.replica('pvc-1', 'w2', 1);
    home.volume('logs', { csi: { driver: 'linstor.csi.linbit.com', volumeHandle: 'pvc-1' } });
    home.world.pod('d', 'w1', { metadata: ownedBy('DaemonSet', 'd'), spec: claiming('logs') });
    assert.match(await home.plan(['w1'], KEPT), /^blocker .*DaemonSet default\/d uses it/);
    await assert.rejects(home.firstStep(KEPT), /DaemonSet default\/d uses it/);
  });
});
