import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { httpTransport, LinstorClient } from '../../../operations/src/systems/linstor/client/client';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { realClock } from '../../../operations/src/runtime/time/clock';
import { type StepContext } from '../../../operations/src/runtime/contract/contract';
import { diskfulOf, faults, TARGET, unsettled } from '../../../operations/src/systems/linstor/rules';
import { moveToSecondHost } from '../../operations/support/preflight';
import { World } from '../../operations/support/world';
import { Lab } from './support.js';

/** The URL of another controller. It needs the satellites w1 to w4 with this pool, no volumes, and no operator. */
const { PROX_OPS_TEST_LINSTOR: OWN, PROX_OPS_TEST_LINSTOR_POOL: POOL = 'lvm-thick' } = process.env;
const SATELLITES = ['w1', 'w2', 'w3', 'w4'];
const GROUP = 'prox-ops-hosts';
const ZONE = 'Aux/zone';

/** w1 leaves. It shares its host with w3, and w2 shares one with w4. Kubernetes and Proxmox are fakes. */
describe(`the target of an evacuation, with ${OWN ? 'your' : "the lab's"} controller`, function () {
  this.timeout(600_000);
  let lab: Lab | undefined;
  let send: ReturnType<typeof httpTransport>;
  let linstor: LinstorClient;
  let world: World;

  async function write(method: string, path: string, body?: object): Promise<void> {
    const { status, text } = await send(method, `/v1${path}`, body && JSON.stringify(body), 300_000);
    assert.ok(status < 300, text);
  }

  const delay = (ms: number) => (lab ? lab.clock.advance(ms) : setTimeout(ms));

  async function settled(): Promise<void> {
    for (let second = 0; ; second++) {
      const resources = await linstor.resources();
      const open = [...unsettled(resources), ...faults(resources)];
      if (open.length === 0) return;
      assert.ok(second < 120, open.join('; '));
      await delay(1000);
    }
  }

  /** LINSTOR prefers the node of the tie breaker. */
  async function volume(name: string, peer: string, tieBreaker: string): Promise<void> {
    const path = `/resource-definitions/${name}`;
    const closed = SATELLITES.filter((node) => !['w1', peer, tieBreaker].includes(node));
    for (const node of closed) await linstor.setProperties(node, { override_props: { [TARGET]: 'False' } });
    await write('POST', '/resource-definitions', { resource_definition: { name, resource_group_name: GROUP } });
    await write('POST', `${path}/volume-definitions`, { volume_definition: { size_kib: 16_384 } });
    for (const node of ['w1', peer])
      await write('POST', `${path}/resources/${node}`, { resource: { props: { StorPoolName: POOL } } });
    for (const node of closed) await linstor.setProperties(node, { delete_props: [TARGET] });
    await settled();
  }

  const group = (filter: object = {}) =>
    write('POST', '/resource-groups', {
      name: GROUP,
      select_filter: { place_count: 2, storage_pool_list: [POOL], ...filter },
    });

  async function holders(name: string): Promise<string> {
    const nodes = diskfulOf(await linstor.resources(), name).map(({ node_name }) => node_name);
    return nodes.sort().join();
  }

  async function evacuate(): Promise<void> {
    const { ctx, deps } = world.run('test');
    const session = { ...(await deps.connect!({} as never, world.clock)), linstor };
    await world.opened('w1', { ctx, deps });
    const clock: StepContext['clock'] = { now: () => world.clock.now(), elapsed: () => realClock.elapsed(), delay };
    await leave('evacuation', world.inputs('w1'), { ...ctx, clock }, { ...deps, connect: async () => session });
  }

  before(async () => {
    if (!OWN) lab = await Lab.start(SATELLITES);
    send = httpTransport(OWN ?? `http://${lab?.address}:${lab?.port}`);
    linstor = new LinstorClient(send);
  });

  beforeEach(async () => {
    assert.deepEqual(await linstor.definitions(), [], 'This suite evacuates nodes, so there must be no volumes.');
    world = new World();
    world.addWorker('w4');
    world.set({ linstorStoragePool: POOL });
    moveToSecondHost(world, ['w2', 'w4']);
  });

  afterEach(async () => {
    for (const { name, resource_group_name: of } of await linstor.definitions())
      if (of === GROUP) await write('DELETE', `/resource-definitions/${name}`);
    await delay(3000);
    await send('DELETE', `/v1/resource-groups/${GROUP}`, undefined, 300_000);
    await linstor.restore('w1');
    for (const node of SATELLITES) await linstor.setProperties(node, { delete_props: [TARGET, ZONE] });
    await linstor.setControllerProperties({ delete_props: ['BalanceResourcesEnabled'] });
  });

  after(() => lab?.close());

  it("is on the other replica's host if LINSTOR chooses alone", async () => {
    await group();
    await volume('photos', 'w2', 'w4');
    await linstor.evacuate('w1');
    await delay(1000);
    await settled();
    assert.match(await holders('photos'), /w2,w4$/);
  });

  it('is on another host for each volume, whatever node has its tie breaker', async () => {
    await group();
    await volume('photos', 'w2', 'w4');
    await volume('music', 'w4', 'w2');
    await volume('films', 'w2', 'w3');
    await evacuate();
    assert.deepEqual(await Promise.all(['photos', 'music', 'films'].map(holders)), ['w2,w3', 'w3,w4', 'w2,w3']);
  });

  it("is on the other replica's host if no other node takes a replica", async () => {
    await group();
    await volume('photos', 'w2', 'w4');
    await linstor.setProperties('w3', { override_props: { [TARGET]: 'False' } });
    await evacuate();
    assert.equal(await holders('photos'), 'w2,w4');
  });

  it('is left to LINSTOR if the group keeps the replicas in different zones', async () => {
    for (const [node, zone] of Object.entries({ w1: 'pve1', w2: 'pve2', w3: 'pve1', w4: 'pve2' }))
      await linstor.setProperties(node, { override_props: { [ZONE]: zone } });
    await group({ replicas_on_different: [ZONE] });
    await volume('photos', 'w2', 'w4');
    await evacuate();
    assert.equal(await holders('photos'), 'w2,w3');
  });

  it('is refused at once if no node is in another zone, as LINSTOR itself finds', async () => {
    for (const [node, zone] of Object.entries({ w1: 'pve1', w2: 'pve2', w3: 'pve2', w4: 'pve2' }))
      await linstor.setProperties(node, { override_props: { [ZONE]: zone } });
    await group({ replicas_on_different: [ZONE] });
    await volume('photos', 'w2', 'w4');
    await assert.rejects(evacuate(), /photos .*must differ in Aux\/zone/);
    assert.match((await linstor.evacuate('w1')).map(({ message }) => message).join(), /no available storage pool/);
  });
});
