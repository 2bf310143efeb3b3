import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { takeClusterSnapshot, withBootProblems } from '../../../../../operations/src/preflight/snapshot';
import {
  assertBlocks,
  blockers,
  budget,
  cluster,
  CONTROL_PLANES,
  hostPreflight,
  moveToSecondHost,
  NODES,
} from '../../../support/preflight';
import type { World } from '../../../support/world';
import { ClusterView } from '../../../../../operations/src/cluster/view';

describe('the plan for the drain of a host', () => {
  const web = { metadata: { labels: { app: 'web' } } };
  let world: World;

  beforeEach(() => {
    world = cluster();
  });

  /** @param moved of these, the nodes that the stack file has on another host. */
  async function plan(names: string[], moved: string[] = []) {
    const nodes = NODES.map((name) =>
      world.inputs(name, names.includes(name) && !moved.includes(name) ? { host: 'pve2' } : {}),
    ).map(({ node }) => node);
    moveToSecondHost(world, names);
    const session = await world.run('plan').deps.connect!({} as never, world.clock);
    const read = await takeClusterSnapshot(
      new ClusterView(session, CONTROL_PLANES),
      DEFAULT_SETTINGS,
      world.clock.now(),
    );
    const snapshot = await withBootProblems(read, session.talos);
    return hostPreflight(snapshot, nodes);
  }

  it('has the workers before the control plane', async () => {
    const { nodes, findings } = await plan(['c1', 'w1', 'w2']);
    assert.deepEqual([nodes.map(({ name }) => name), blockers(findings)], [['w1', 'w2', 'c1'], []]);
  });

  it('blocks a host with the majority of etcd', async () =>
    assertBlocks((await plan(['c1', 'c2'])).findings, 'etcd-majority-on-host', 'prox-ops shutdown'));

  it('blocks a host with two nodes of Rook', async () => {
    for (const node of ['w1', 'w2']) world.pod(node, node, { metadata: { labels: { app: 'rook-ceph-osd' } } });
    assertBlocks((await plan(['w1', 'w2'])).findings, 'rook-nodes-share-host', 'w1, w2');
  });

  it('blocks a budget that allows the drain of each node, but not of all', async () => {
    world.pod('web-1', 'w1', web);
    world.pod('web-2', 'w2', web);
    budget(world, 'web', { disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2 });
    assert.deepEqual(blockers((await plan(['w1', 'w2'])).findings), []);
    assertBlocks((await plan(['w1', 'w2', 'w3'])).findings, 'budget-without-room', 'default/web');
  });

  it('names a workload that no other host can run', async () => {
    world.pod('zigbee', 'w1');
    const { findings } = await plan(['w1', 'w2', 'w3']);
    assert.equal(findings.find(({ object }) => object === 'pod default/zigbee')?.code, 'workload-down');
  });

  it('blocks for its own nodes that would not boot again, and for no other', async () => {
    for (const machine of world.talos.machines.values())
      machine.configuration = '{kind: VolumeConfig, name: EPHEMERAL, encryption: {keys: [{nodeID: {}}]}}';
    const found = (await plan(['w1'])).findings.filter(({ severity }) => severity === 'blocker');
    assert.match(found.map(({ message }) => message).join('\n'), /^w1 will not boot again: EPHEMERAL .*$/);
  });

  it('includes a VM that was migrated to the host', async () => {
    const { nodes, findings } = await plan(['w1', 'w2'], ['w2']);
    assert.deepEqual([nodes.map(({ name }) => name), blockers(findings)], [['w1', 'w2'], []]);
  });
});
