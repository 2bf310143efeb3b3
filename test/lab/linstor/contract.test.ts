import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { httpTransport, LinstorClient } from '../../../operations/src/systems/linstor/client/client';
import { readView, type LinstorView } from '../../../operations/src/systems/linstor/placement';
import { missingProtection, QUORUM, TIE_BREAKERS } from '../../../operations/src/systems/linstor/protection';
import {
  faults,
  hasFlag,
  isDiskful,
  nodeFaults,
  TARGET,
  unsettled,
} from '../../../operations/src/systems/linstor/rules';
import {
  copyOf,
  isInTransit,
  lastSnapshots,
  OWN_CLUSTER,
  wasCopiedFrom,
} from '../../../operations/src/systems/linstor/snapshots';
import { searchForTieBreaker } from '../../../operations/src/systems/linstor/steps/tieBreakers';
import { Lab } from './support';

/** A controller of your own, without any volume: three satellites that have the same pool, and no operator. */
const { PROX_OPS_TEST_LINSTOR: OWN, PROX_OPS_TEST_LINSTOR_POOL: POOL = 'lvm-thick' } = process.env;
const NAME = 'prox-ops-contract';
const RESOURCE = `/resource-definitions/${NAME}`;

/** Each test continues with the volume of the one before it. */
describe(`what prox-ops assumes of LINSTOR, with ${OWN ? 'your' : "the lab's"} controller`, function () {
  this.timeout(600_000);
  this.bail(true);
  let lab: Lab | undefined;
  let send: ReturnType<typeof httpTransport>;
  let linstor: LinstorClient;
  let [a, b, c] = ['', '', ''];
  let hasGroup = false;

  async function write(method: string, path: string, body?: object): Promise<void> {
    const { status, text } = await send(method, `/v1${path}`, body && JSON.stringify(body), 300_000);
    assert.ok(status < 300, text);
  }

  const pass = (seconds: number) => (lab ? lab.clock.advance(seconds * 1000) : setTimeout(seconds * 1000));

  /** Waits until nothing moves, nothing is faulty, and `holds`. */
  async function settled(holds: (view: LinstorView) => boolean = () => true): Promise<LinstorView> {
    for (let second = 0; ; second++) {
      const view = await readView(linstor);
      const open = [...unsettled(view.resources), ...faults(view.resources)];
      if (open.length === 0 && !view.snapshots.some(isInTransit) && holds(view)) return view;
      assert.ok(second < 300, `${open.join('; ')} ${JSON.stringify(layout(view))}`);
      await pass(1);
    }
  }

  const layout = ({ resources, definitions }: LinstorView) => ({
    disks: resources
      .filter(isDiskful)
      .map(({ node_name }) => node_name)
      .sort(),
    tieBreaker: resources.find((one) => hasFlag(one, 'TIE_BREAKER'))?.node_name,
    quorum: definitions[0]?.props?.[QUORUM],
  });
  const missing = (view: LinstorView) => missingProtection(view).map(({ object }) => object);
  const has = (node: string) => (view: LinstorView) => view.resources.some(({ node_name }) => node_name === node);

  /** As a run does up to the return of the node. */
  async function evacuateAndOpen(node: string): Promise<LinstorView> {
    await linstor.setProperties(node, { override_props: { [TARGET]: 'False' } });
    await linstor.evacuate(node);
    assert.deepEqual(nodeFaults(await settled((view) => !has(node)(view))), [`satellite ${node}: EVACUATE`]);
    await linstor.restore(node);
    await linstor.setProperties(node, { delete_props: [TARGET] });
    await pass(3);
    return settled();
  }

  before(async () => {
    if (!OWN) lab = await Lab.start(['alpha', 'bravo', 'charlie'], { reconcile: Infinity });
    send = httpTransport(OWN ?? `http://${lab?.address}:${lab?.port}`);
    linstor = new LinstorClient(send);
    const { definitions, nodes } = await readView(linstor);
    assert.equal(definitions.length, 0, 'This suite evacuates nodes, so the controller must have no volumes.');
    assert.equal(nodes.length, 3, 'The controller must have three satellites.');
    [a = '', b = '', c = ''] = nodes.map(({ name }) => name).sort();
    await write('POST', '/resource-groups', {
      name: NAME,
      select_filter: { place_count: 2, storage_pool_list: [POOL] },
    });
    hasGroup = true;
  });

  after(async () => {
    if (hasGroup) for (const path of [RESOURCE, `/resource-groups/${NAME}`]) await write('DELETE', path);
    await lab?.close();
  });

  it('gives two replicas a tie breaker and a quorum', async () => {
    await write('POST', '/resource-definitions', { resource_definition: { name: NAME, resource_group_name: NAME } });
    await write('POST', `${RESOURCE}/volume-definitions`, { volume_definition: { size_kib: 16_384 } });
    for (const node of [a, b])
      await write('POST', `${RESOURCE}/resources/${node}`, { resource: { props: { StorPoolName: POOL } } });
    const view = await settled();
    assert.deepEqual([layout(view), missing(view)], [{ disks: [a, b], tieBreaker: c, quorum: 'majority' }, []]);
  });

  it('finds no other node, restores no node without a flag, and keeps a pool that has a replica', async () => {
    assert.equal(await linstor.node('no-such-node'), undefined);
    for (const entries of [await linstor.restore(a), await linstor.deletePool(a, POOL)])
      assert.ok(entries.some(({ severity }) => severity === 'error'));
  });

  it('keeps and forgets the properties of a node', async () => {
    const off = { CopyAllSnapsOnEvacuate: 'false', 'DrbdOptions/AutoEvictAllowEviction': 'false' };
    const values = async () => {
      const { props = {} } = (await linstor.node(a)) ?? {};
      return Object.keys(off).map((key) => props[key]?.toLowerCase());
    };
    await linstor.setProperties(a, { override_props: off });
    assert.deepEqual(await values(), ['false', 'false']);
    await linstor.setProperties(a, { delete_props: Object.keys(off) });
    assert.deepEqual(await values(), [undefined, undefined]);
  });

  it('copies a snapshot to the node of a tie breaker, and deletes one copy', async function () {
    const view = await settled();
    // The lab has only thick pools.
    if (!view.pools.some((pool) => pool.storage_pool_name === POOL && /THIN|ZFS/.test(pool.provider_kind))) this.skip();
    await write('POST', `${RESOURCE}/snapshots`, { name: 'daily' });
    const [snapshot = assert.fail()] = await linstor.snapshots();
    const copy = copyOf(await settled(), snapshot, a);
    assert.deepEqual(copy, { from: a, to: c, pool: POOL });
    await linstor.addOwnRemote(OWN_CLUSTER, view.props['Cluster/LocalID'] ?? '');
    await linstor.copySnapshot(OWN_CLUSTER, snapshot, copy);
    assert.ok(wasCopiedFrom((await settled()).snapshots[0] ?? assert.fail(), a));
    for (const node of [a, b]) await linstor.deleteSnapshotCopy(snapshot, node);
    assert.equal(lastSnapshots(await settled(), c).length, 1);
    await write('DELETE', `${RESOURCE}/snapshots/daily`);
  });

  it('moves a replica to the tie breaker, and creates no other one when the node is restored and opened', async () => {
    const view = await evacuateAndOpen(a);
    assert.deepEqual(layout(view), { disks: [b, c], tieBreaker: undefined, quorum: 'off' });
    assert.deepEqual(missing(view), [`resource ${NAME} has no tie breaker, so DRBD's quorum is off`]);
  });

  it('deploys no tie breaker if only the property for it is written, with its present value', async () => {
    await linstor.setDefinitionProperties(NAME, { delete_props: [TIE_BREAKERS] });
    await pass(10);
    const view = await readView(linstor);
    assert.equal(layout(view).tieBreaker, a);
    assert.ok(faults(view.resources).some((fault) => fault.startsWith(`${NAME} on ${a}: unknown`)));
  });

  it('does so if the request also changes a property, and takes that back', async () => {
    const [before = assert.fail()] = (await readView(linstor)).definitions;
    await linstor.setDefinitionProperties(NAME, searchForTieBreaker(before));
    const view = await settled();
    assert.deepEqual(layout(view), { disks: [b, c], tieBreaker: a, quorum: 'majority' });
    assert.deepEqual(view.definitions[0]?.props, before.props);
  });

  it('also creates it after `linstor node reconnect`, as `health` advises', async () => {
    await evacuateAndOpen(b);
    await write('PUT', `/nodes/${b}/reconnect`);
    assert.deepEqual(layout(await settled(has(b))), { disks: [a, c], tieBreaker: b, quorum: 'majority' });
  });

  it('creates a missing replica after `linstor resource-group adjust`, as `health` advises', async () => {
    await write('DELETE', `${RESOURCE}/resources/${b}`);
    await write('DELETE', `${RESOURCE}/resources/${a}`);
    assert.deepEqual(missing(await settled()), [`resource ${NAME} has 1 of 2 replicas`]);
    await write('POST', `/resource-groups/${NAME}/adjust`, {});
    assert.deepEqual(missing(await settled((view) => layout(view).disks.length === 2)), []);
  });

  it('only deletes the replica of an evacuated node if enough others are UpToDate', async () => {
    const { disks } = layout(await settled());
    const free = [a, b].find((node) => !disks.includes(node));
    await write('POST', `${RESOURCE}/resources/${free}`, { resource: { props: { StorPoolName: POOL } } });
    await settled((view) => layout(view).disks.length === 3);
    assert.deepEqual(layout(await evacuateAndOpen(c)).disks, [a, b]);
  });
});
