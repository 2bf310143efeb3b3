import assert from 'node:assert/strict';
import { change, cluster, preflight } from '../support/preflight';

describe('preflight of a rollout: what to do about LINSTOR', () => {
  const remedies = async (world: ReturnType<typeof cluster>, node = 'w1') =>
    (await preflight(world, [change(world, node)])).filter(({ topic }) => topic === 'storage').map((one) => one.remedy);

  it('names the runbook for a dead machine, because its replicas stay faulty', async () => {
    const world = cluster();
    world.linstor.replica('pvc-1', 'w3', 1, { flags: ['INACTIVE'] });
    assert.deepEqual(await remedies(world), [
      'wait until synchronisation ends, or repair them (linstor resource list --faulty)',
    ]);
    world.linstor.find('w2').connection_status = 'OFFLINE';
    assert.deepEqual(await remedies(world), [
      "start the machine whose satellite is offline; if it is dead: docs/outages.md, 'A machine is dead'",
      'start the machine of w2, or repair its satellite pod',
    ]);
  });

  it('removes flags of the node that has them', async () => {
    const world = cluster();
    world.linstor.find('w2').flags = ['EVACUATE'];
    const next = 'find out who set its flags, then remove them: linstor node restore w2';
    assert.deepEqual(await remedies(world), [next]);
    assert.deepEqual(await remedies(world, 'w2'), [next]);
  });
});
