import { LinstorUnreachable, type Linstor } from '@prox-ops/operations/systems/linstor/client/client';
import { definitionView, groupView, nodeView, poolView } from '../../../lab/linstor/http/views.js';
import { resourceView } from '../../../lab/linstor/http/resource-view.js';
import { modifyDefinition } from '../../../lab/linstor/model/definitions.js';
import { evacuate } from '../../../lab/linstor/model/evacuate.js';
import { Model } from '../../../lab/linstor/model/model.js';
import { loseNode, modifyNode } from '../../../lab/linstor/model/nodes.js';
import { deletePool } from '../../../lab/linstor/model/pools.js';
import { ApiError, type Entry } from '../../../lab/linstor/model/replies.js';
import { restore } from '../../../lab/linstor/model/restore.js';
import { connect, disconnect, register, type SatelliteHost } from '../../../lab/linstor/model/satellite.js';
import { isDiskless, keyOf } from '../../../lab/linstor/model/state.js';
import { isUpToDate } from '../../../lab/linstor/model/drbd.js';
import { close, open } from '../../../lab/linstor/model/use.js';
import { reconcile, unreconciled } from '../../../lab/linstor/operator.js';
import { seedResources, type ResourceSpec } from '../../../lab/linstor/seed.js';
import type { VirtualClock } from '../clock';
import { autoplaceDefinition } from '../../../lab/linstor/model/place.js';

/** Milliseconds. */
const SYNC_PER_GIB = 2_500;
const EVICTION = 'DrbdOptions/AutoEvictAllowEviction';

/** The lab's model of LINSTOR and the Piraeus operator, in virtual time. */
export class LinstorWorld {
  readonly model: Model;
  readonly client: Linstor;
  /** Faults: a full pool, a synchronisation without progress. */
  full = false;
  stuck = false;
  /** Milliseconds until the operator reacts. */
  operatorDelay = 5_000;
  private readonly satellites = new Map<string, SatelliteHost>();
  private readonly answers = new Map<string, unknown>();
  private answeredAt = 0;
  /** Nothing is synchronised, so all answers stay the same until the next change. */
  private isIdle = false;
  private wake = Infinity;
  private operatorAt = Infinity;

  constructor(private readonly clock: VirtualClock) {
    const environment = {
      now: () => clock.now(),
      syncPerGib: SYNC_PER_GIB,
      stuck: () => this.stuck,
      noCapacity: () => this.full,
      faultyOn: () => false,
    };
    this.model = new Model(environment, () => undefined);
    this.client = linstorClient(this);
  }

  satelliteUp(host: SatelliteHost): void {
    disconnect(this.model, register(this.model, host));
    this.satellites.set(keyOf(host.node), host);
    this.update();
  }

  satelliteDown(name: string): void {
    this.satellites.delete(keyOf(name));
    const node = this.model.cluster.node(name);
    if (node) disconnect(this.model, node);
    this.update();
  }

  seed(specs: ResourceSpec[]): void {
    seedResources({ model: this.model, change: (act: () => void) => act() } as never, specs);
    this.update();
  }

  use(resource: string, node: string, inUse: boolean): void {
    if (this.model.cluster.definition(resource)) (inUse ? open : close)(this.model, resource, node);
    this.update();
  }

  /** Resources whose only good copy is on this node. */
  lastCopiesOn(name: string): string[] {
    const good = this.model.cluster.replicas().filter((replica) => !isDiskless(replica) && isUpToDate(replica));
    return good
      .filter(({ node }) => node.name === name)
      .filter(({ definition }) => !good.some((other) => other.definition === definition && other.node.name !== name))
      .map(({ definition }) => definition.name);
  }

  /** Nodes that are not open to new replicas. */
  closedNodes(): string[] {
    const closed = [...this.model.cluster.nodes.values()].filter(
      ({ props, flags }) => props['AutoplaceTarget'] !== undefined || flags.size > 0,
    );
    return closed.map(({ name }) => name);
  }

  /** Resources whose quorum is off, although there is a satellite for a tie breaker. */
  withoutQuorum(): string[] {
    const { definitions, nodes } = this.model.cluster;
    const online = [...nodes.values()].filter((node) => node.online).length;
    return [...definitions.values()]
      .filter(
        ({ props, replicas }) => props['DrbdOptions/Resource/quorum'] === 'off' && replicas.size === 2 && online > 2,
      )
      .map(({ name }) => name);
  }

  /** Settings that only hold while a node is away. */
  heldSettings(): string[] {
    const { nodes, props } = this.model.cluster;
    const balance = props['BalanceResourcesEnabled'];
    return [
      ...(balance === undefined ? [] : [`LINSTOR has BalanceResourcesEnabled=${balance}`]),
      ...[...nodes.values()]
        .filter((node) => node.props[EVICTION] !== undefined)
        .map(({ name }) => `LINSTOR has ${EVICTION} on ${name}`),
    ];
  }

  /** Resources with fewer good copies than their group asks for. */
  shortOfCopies(): string[] {
    return [...this.model.cluster.definitions.values()]
      .filter(({ replicas, group }) => {
        const good = [...replicas.values()].filter((replica) => !isDiskless(replica) && isUpToDate(replica));
        return good.length < (group.filter.place_count ?? 2);
      })
      .map(({ name }) => name);
  }

  /** What a read answers. It is kept until the next change, or the next moment during a synchronisation. */
  read<T>(what: string, answer: () => T): Promise<T> {
    const { clock, answers } = this;
    if (!this.isIdle && this.answeredAt !== clock.now()) answers.clear();
    this.answeredAt = clock.now();
    if (!answers.has(what)) answers.set(what, answer());
    return Promise.resolve(answers.get(what) as T);
  }

  /** Brings the model to the current time, and comes back when it will change next. */
  update(): void {
    this.answers.clear();
    const { model, clock } = this;
    for (const [key, host] of this.satellites) {
      const node = model.cluster.nodes.get(key);
      if (!node || node.online) continue;
      const isNew = node.disks === undefined;
      connect(model, node, host);
      if (isNew) reconcile(model);
    }
    model.update();
    this.operate();
    const synced = model.nextWake() ?? Infinity;
    this.isIdle = synced === Infinity;
    const next = Math.min(synced, this.operatorAt);
    if (next >= this.wake) return;
    this.wake = next;
    clock.after(next - clock.now(), () => {
      this.wake = Infinity;
      this.update();
    });
  }

  /** The operator reverts an evacuation after a while, and creates missing pools. */
  private operate(): void {
    if (unreconciled(this.model).length === 0) this.operatorAt = Infinity;
    else if (this.operatorAt === Infinity) this.operatorAt = this.clock.now() + this.operatorDelay;
    else if (this.clock.now() >= this.operatorAt) {
      this.operatorAt = Infinity;
      reconcile(this.model);
      this.model.update();
    }
  }

  change(act: () => Entry[]): ReturnType<Linstor['evacuate']> {
    this.update();
    try {
      return Promise.resolve(act().map(entry));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      return Promise.resolve(error.entries.map(entry));
    } finally {
      this.update();
    }
  }
}

/** The client that prox-ops uses, without HTTP. */
function linstorClient(world: LinstorWorld): Linstor {
  const { model } = world;
  const nodes = () => [...model.cluster.nodes.values()];
  const read = <T>(what: string, answer: () => object[]): Promise<T[]> => world.read(what, answer) as Promise<T[]>;
  return {
    nodes: () => read('nodes', () => nodes().map((node) => nodeView(model, node))),
    node: (name) =>
      world.read(`node ${name}`, () => {
        const node = model.cluster.node(name);
        return node && (nodeView(model, node) as never);
      }),
    resources: () => read('resources', () => model.cluster.replicas().map((replica) => resourceView(model, replica))),
    pools: () =>
      read('pools', () =>
        nodes().flatMap((node) => [...node.pools.values()].map((pool) => numbers(poolView(model, node, pool)))),
      ),
    groups: () => read('groups', () => [...model.cluster.groups.values()].map(groupView)),
    definitions: () =>
      read('definitions', () =>
        [...model.cluster.definitions.values()].map((definition) => definitionView(definition, false)),
      ),
    snapshots: () => Promise.resolve([]),
    addOwnRemote: noSnapshots,
    copySnapshot: noSnapshots,
    deleteSnapshotCopy: noSnapshots,
    restVersion: () => Promise.resolve('1.27.0'),
    controllerProperties: () => Promise.resolve({ ...model.cluster.props }),
    setControllerProperties: (change) =>
      world.change(() => {
        Object.assign(model.cluster.props, change.override_props);
        for (const key of change.delete_props ?? []) delete model.cluster.props[key];
        return [];
      }),
    evacuate: (name) => world.change(() => evacuate(model, name, {})),
    restore: (name) => world.change(() => restore(model, name, {})),
    setProperties: (name, change) => world.change(() => modifyNode(model, name, change)),
    setDefinitionProperties: (name, change) => world.change(() => modifyDefinition(model, name, change)),
    lose: (name) => world.change(() => loseNode(model, name)),
    autoplace: (name, count, nodes) =>
      world.change(() =>
        autoplaceDefinition(model, name, {
          select_filter: { place_count: count, ...(nodes && { node_name_list: [...nodes] }) },
        }),
      ),
    deletePool: (name, pool) => world.change(() => deletePool(model, name, pool)),
  };
}

function noSnapshots(): never {
  throw new Error('The thick pools of the simulation have no snapshots.');
}

/** The size of a diskless pool does not fit in a number. The client rounds it. */
function numbers(view: object): object {
  return Object.fromEntries(
    Object.entries(view).map(([key, value]) => [key, typeof value === 'bigint' ? Number(value) : (value as unknown)]),
  );
}

const SEVERITIES = ['success', 'info', 'warning', 'error'] as const;

function entry({ ret_code: code, message }: Entry): Awaited<ReturnType<Linstor['evacuate']>>[number] {
  const severity = SEVERITIES[Number((code >> 62n) & 3n)] ?? 'error';
  return { code, severity, number: Number(code & 0xffffn), message };
}

export function unreachable(): Error {
  return new LinstorUnreachable('connection refused');
}
