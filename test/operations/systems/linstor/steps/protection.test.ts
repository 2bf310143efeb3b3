import assert from 'node:assert/strict';
import { storageCheck } from '../../../../../operations/src/checks/storage';
import { readView } from '../../../../../operations/src/systems/linstor/placement';
import { placesForTieBreaker } from '../../../../../operations/src/systems/linstor/protection';
import type { LinstorWorld } from '../../../../simulation/world/linstor';
import { expectStepError } from '../../../support/expectStepError';
import { change, preflight } from '../../../support/preflight';
import { World } from '../../../support/world';
import { contextOf } from '../../../checks/context';
import { NodeSteps } from '../../../storage/nodeSteps';

const ZONE = 'Aux/zone';

describe("what protects LINSTOR's data, on three workers", () => {
  let world: World;
  let linstor: LinstorWorld;
  let w1: NodeSteps;

  beforeEach(() => {
    world = new World();
    world.set({ healthTimeout: 30, healthTries: 1 });
    linstor = world.simulated.linstor;
    linstor.operatorDelay = 5_000;
    linstor.model.world.syncPerGib = 2_500;
    linstor.seed([
      { name: 'photos', sizeGib: 8, placeCount: 2, nodes: ['w1', 'w2'] },
      { name: 'mail', sizeGib: 1, placeCount: 2, nodes: ['w2', 'w3'] },
    ]);
    w1 = new NodeSteps(world);
  });

  const pool = (node: string) => linstor.model.cluster.node(node)!.pools.get('LVM-THICK')!;
  const forget = (resource: string, node: string) => {
    linstor.model.forget(linstor.model.cluster.replica(resource, node)!);
    linstor.model.cluster.definition(resource)!.props['DrbdOptions/Resource/quorum'] = 'off';
    linstor.update();
  };

  async function health(): Promise<string[]> {
    const result = await storageCheck.run(contextOf(world));
    return result.outcome === 'fail' ? (result.problems ?? []).map(({ object }) => object) : [];
  }

  it('is complete again after an evacuation whose flag the operator has cleared', async () => {
    await w1.leave('turn', 'evacuation');
    assert.deepEqual(linstor.withoutQuorum(), ['photos', 'mail']);
    await w1.join('evacuation', 'turn');
    assert.deepEqual([linstor.withoutQuorum(), await health()], [[], []]);
  });

  it('is complete before the node gets pods, if the engine skips the restore of a killed evacuation', async () => {
    await w1.leave('turn', 'drain', 'evacuation');
    await w1.join('drain');
    assert.deepEqual(linstor.withoutQuorum(), []);
  });

  it('has its tie breakers again after an evacuation that has failed', async () => {
    linstor.stuck = true;
    await expectStepError(w1.leave('turn', 'evacuation'), /linstor\.evacuationTimeout/);
    assert.deepEqual(linstor.withoutQuorum(), []);
  });

  it('lacks a tie breaker, a replica or a pool for `health`', async () => {
    forget('mail', 'w1');
    forget('photos', 'w2');
    pool('w3').capacity = 0;
    linstor.update();
    assert.deepEqual(await health(), [
      'storage pool lvm-thick on w3 has no capacity',
      'resource photos has 1 of 2 replicas',
      "resource mail has no tie breaker, so DRBD's quorum is off",
    ]);
  });

  it('lacks a tie breaker next to a diskless client, which has no vote and cannot take one', async () => {
    const view = await readView(world.linstor);
    const mail = view.definitions.find(({ name }) => name === 'mail')!;
    const nodes = [...view.nodes, { ...view.nodes[0]!, name: 'w4' }];
    const places = (): string[] => placesForTieBreaker(view, mail, nodes).map(({ name }) => name);
    const diskless = view.resources.find(({ name, node_name: node }) => name === 'mail' && node === 'w1')!;
    diskless.flags = ['DISKLESS', 'DRBD_DISKLESS'];
    assert.deepEqual(places(), []);
    diskless.layer_object!.drbd!.flags = ['DISKLESS', 'CLIENT'];
    assert.deepEqual(places(), ['w4']);
  });

  for (const [filter, zones, refusal] of [
    [{ replicas_on_same: [ZONE] }, 'a a b', /photos.*must match in Aux\/zone/],
    [{ replicas_on_same: [ZONE] }, 'a a', /photos.*must match/],
    [{ replicas_on_same: [ZONE] }, 'b a a', undefined],
    [{ replicas_on_same: [`${ZONE}=a`] }, 'a a b', /photos.*must match in Aux\/zone=a/],
    [{ replicas_on_different: [`${ZONE}=b`] }, 'a c b', /photos.*must differ/],
  ] as const)
    it(`${refusal ? 'blocks' : 'allows'} a replacement with ${JSON.stringify(filter)} and the zones ${zones}`, async () => {
      const { cluster } = linstor.model;
      for (const [index, zone] of zones.split(' ').entries()) cluster.node(`w${index + 1}`)!.props[ZONE] = zone;
      Object.assign(cluster.definition('photos')!.group.filter, filter);
      linstor.update();
      const found = (await preflight(world, [change(world, 'w1')])).filter(
        ({ severity, code }) => severity === 'blocker' && code?.startsWith('linstor'),
      );
      assert.match(found.map(({ message }) => message).join(), refusal ?? /^$/);
    });

  it('needs no tie breaker if the user has switched the quorum off, or no node may have one', async () => {
    forget('mail', 'w1');
    const { props } = linstor.model.cluster.definition('mail')!;
    props['Internal/Drbd/QuorumSetBy'] = 'user';
    linstor.update();
    assert.deepEqual(await health(), []);
    delete props['Internal/Drbd/QuorumSetBy'];
    linstor.model.cluster.node('w1')!.props['AutoplaceTarget'] = 'false';
    linstor.update();
    assert.deepEqual(await health(), []);
  });

  it('stops the rollout for what was lost during the change, but not for what was missing before', async () => {
    forget('photos', 'w3');
    await w1.leave('turn');
    await w1.join('turn');
    await w1.leave('turn');
    forget('mail', 'w3');
    await expectStepError(w1.join('turn'), /resource-group adjust sc-r2/, /acceptMissing=linstor\/mail/);
  });

  it('ends with the removal of the third satellite, which the plan says', async () => {
    const codes = async (more: object) => (await preflight(world, [change(world, 'w1', more)])).map(({ code }) => code);
    assert.ok((await codes({ action: 'remove' })).includes('linstor-quorum-ends'));
    assert.ok(!(await codes({})).includes('linstor-quorum-ends'));
  });

  it('does not wait for a controller that has restarted, and forgotten the old replicas', async () => {
    world.clock.after(5_000, () => (linstor.model.cluster.migrations = []));
    await w1.leave('turn', 'evacuation');
    assert.ok(world.clock.elapsed() < 60_000, `${world.clock.elapsed()} ms`);
    const percents = [...world.log.matchAll(/to move: (\d+) %/g)].map(([, percent]) => Number(percent));
    assert.deepEqual([percents, percents.at(-1)], [percents.toSorted((a, b) => a - b), 100]);
  });
});
