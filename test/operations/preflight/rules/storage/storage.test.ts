import assert from 'node:assert/strict';
import { change, cluster, preflight } from '../../../support/preflight';

describe('preflight of a rollout: what to do about LINSTOR', () => {
  const remedies = async (world: ReturnType<typeof cluster>, node = 'w1') =>
    (await preflight(world, [change(world, node)]))
      .filter(({ topic }) => topic === 'storage')
      .map((one) => one.next?.text);

  it('names the runbook for a dead machine, because its replicas stay faulty', async () => {
    const world = cluster();
    world.linstor.replica('pvc-1', 'w3', 1, { flags: ['INACTIVE'] });
    assert.match((await remedies(world)).join('\n'), /^Wait .*linstor resource list --faulty\)\.$/);
    world.linstor.replica('pvc-1', 'w2');
    world.linstor.find('w2').connection_status = 'OFFLINE';
    assert.match(
      (await remedies(world)).join('\n'),
      /^Start .*docs\/outages\.md, 'A machine is dead'\nStart .* w2,.*$/,
    );
  });

  it('removes flags of the node that has them', async () => {
    const world = cluster();
    world.linstor.find('w2').flags = ['EVACUATE'];
    for (const node of ['w1', 'w2'])
      assert.match((await remedies(world, node)).join('\n'), /^.*: linstor node restore w2$/);
  });
});
