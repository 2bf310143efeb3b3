import assert from 'node:assert/strict';
import { change, cluster, preflight } from '../../../support/preflight';

describe('preflight of a rollout: what to do about LINSTOR', () => {
  const remedies = async (world: ReturnType<typeof cluster>, node = 'w1') =>
    (await preflight(world, [change(world, node)]))
      .filter(({ topic }) => topic === 'storage')
      .map((one) => one.next?.text);

  it('gives each trouble of a replica its own cure, with its section of the manual', async () => {
    const link = (message: string) => ({
      layer_object: { type: 'DRBD', drbd: { connections: { w2: { connected: false, message } } } },
    });
    const world = cluster();
    world.linstor.replica('split', 'w3', 1, link('StandAlone'));
    world.linstor.replica('split', 'w2', 1, link('Connecting'));
    world.linstor.replica('cut', 'w3', 1, link('Connecting'));
    world.linstor.replica('late', 'w3', 1, { disk: 'SyncTarget(5.00%)' });
    world.linstor.replica('bad', 'w3', 1, { flags: ['INACTIVE'] });
    const [split, cut, late, bad, ...others] = await remedies(world);
    assert.match(split ?? '', /^Waiting does not help.*'Replicas disagree \(split brain\)'$/);
    assert.match(cut ?? '', /DRBD's ports[^]*'A LINSTOR replica is faulty'$/);
    assert.match(late ?? '', /^Wait until/);
    assert.match(bad ?? '', /replace the replica/);
    assert.deepEqual(others, []);
  });

  it('gives the replicas of an offline satellite its cure, because they stay faulty', async () => {
    const world = cluster();
    world.linstor.replica('pvc-1', 'w2');
    world.linstor.find('w2').connection_status = 'OFFLINE';
    const [ofReplica, ofSatellite] = await remedies(world);
    assert.match(ofReplica ?? '', /^Start .* w2,[^]*'A LINSTOR satellite is offline'$/);
    assert.equal(ofSatellite, ofReplica);
  });

  it('only warns of an offline satellite that holds nothing', async () => {
    const world = cluster();
    world.linstor.satellite('c1', 'OFFLINE');
    const [found, ...others] = (await preflight(world, [change(world, 'w1')])).filter(
      ({ topic }) => topic === 'storage',
    );
    assert.deepEqual([found?.severity, found?.code, others], ['warning', 'linstor-satellite-leftover', []]);
    assert.match(found?.next?.text ?? '', /linstor node delete c1$/);
  });

  it('removes flags of the node that has them', async () => {
    const world = cluster();
    world.linstor.find('w2').flags = ['EVACUATE'];
    for (const node of ['w1', 'w2'])
      assert.match((await remedies(world, node)).join('\n'), /^.*: linstor node restore w2$/);
  });
});
