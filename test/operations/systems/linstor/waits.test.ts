import assert from 'node:assert/strict';
import { claiming, LivedIn, ownedBy } from '../../storage/livedIn';
import { KEEPS_DISK } from '../../support/preflight';

describe('LINSTOR: the plan and the first step agree', () => {
  it('need no room on other nodes for a pool in a directory of the data disk', async () => {
    const home = new LivedIn();
    const { linstor } = home.world;
    home.world.machine('w1').userVolumes = ['data'];
    for (const node of ['w1', 'w2']) linstor.replica('pvc-1', node, 1);
    const props = { 'StorDriver/StorPoolName': '/var/mnt/data/pool' };
    const pools = (await linstor.pools()).map((pool) => ({ ...pool, provider_kind: 'FILE', free_capacity: 0, props }));
    linstor.pools = () => Promise.resolve(pools);
    assert.match(await home.plan(), /^blocker w1 LINSTOR resource pvc-1: linstor-no-target/);
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
  });

  it('refuse a replica that a DaemonSet would still use after the drain', async () => {
    const home = new LivedIn();
    home.world.linstor.replica('pvc-1', 'w1', 1, { inUse: true });
    home.world.linstor.replica('pvc-1', 'w2', 1);
    home.volume('logs', { csi: { driver: 'linstor.csi.linbit.com', volumeHandle: 'pvc-1' } });
    home.world.pod('d', 'w1', { metadata: ownedBy('DaemonSet', 'd'), spec: claiming('logs') });
    await home.refuses('linstor-stays-in-use', KEEPS_DISK, /DaemonSet default\/d .*pvc-1/);
  });
});
