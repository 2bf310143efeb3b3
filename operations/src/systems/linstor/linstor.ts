import type { LinstorResource } from './client/types.js';
import { nodesWithPoolFor, placeOfPool, placeOfReplica, wantedPlaces, type LinstorView } from './placement.js';
import {
  pendingConnections,
  diskfulOf,
  diskfulOn,
  faults,
  findNamed,
  replicaHasData,
  hasFlag,
  hasVote,
  isAmongNames,
  isDiskful,
  isDrbd,
  isOnline,
  isSatelliteType,
  isUpToDate,
  lastCopies,
  leftToSync,
  peersOf,
  receivedShare,
  sameName,
  sizeOf,
  runningSyncs,
} from './rules.js';
import { LINSTOR_DRIVER, missingSection, readEvidence, wrongLinstor, type LinstorEvidence } from './evidence.js';
import type {
  Absence,
  BatchRules,
  Copy,
  Departure,
  Evacuation,
  LastCopy,
  NextAbsence,
  Notice,
  StorageObstacle,
  Rebuild,
  Setting,
  SettingStore,
  StorageReader,
  StorageSystem,
  VolumeCopies,
} from '../../storage/backend.js';
import {
  type ClusterObjects,
  claimOf,
  type Identity,
  machineOf,
  stayingUsers,
  usersOf,
} from '../../workloads/objects.js';
import { holds } from '../../clients/kubernetesObjects.js';
import type { NodeTarget, Settings } from '../../runtime/contract/contract.js';
import type { RemainingWork } from '../../runtime/time/waiting.js';
import type { Finding } from '../../runtime/findings/finding.js';
import { evacuationOf, faultFindings, linstorNotConfigured, wrongController } from './findings.js';
import { batchRulesOf } from './batches.js';
import { counted } from '../../runtime/words.js';
import { person } from '../../runtime/findings/ways.js';
import { isUnusable, QUORUM } from './protection.js';
import { removalBy } from './satelliteRemoval.js';
import { isUnreachable, OUT_OF_SERVICE } from '../../cluster/unreachableNodes.js';
import { effectsOf } from '../../runtime/contract/nodeChange.js';
import { askController } from './controller.js';

/** Name of the storage system. */
export const LINSTOR = 'LINSTOR';
const CONTROLLER = 'controller';
/** Every hour, LINSTOR deletes replicas above the group's count. While a node is away, that may be the good one. */
export const NO_BALANCING: Setting = {
  system: LINSTOR,
  object: CONTROLLER,
  key: 'BalanceResourcesEnabled',
  away: 'false',
};
/** After an hour, LINSTOR gives up an offline node and copies its data elsewhere. */
const EVICT = 'DrbdOptions/AutoEvictAllowEviction';

/** DRBD replicas. Those that would be deleted with a VM are moved first (`evacuate.ts`). */
export const readLinstor: StorageReader = async (source, cluster) => {
  const view = await askController(source);
  if (view === 'ignored') return undefined;
  const { kubernetes } = source.view.session;
  const evidence = await source.view.once(readEvidence, kubernetes, cluster.volumes);
  if (view === 'unconfigured') {
    const found = missingSection(evidence);
    if (found === undefined) return undefined;
    return { name: LINSTOR, copies: () => [], lastCopies: () => [], doubts: () => [linstorNotConfigured(found)] };
  }
  // The drain of a dead node taints it.
  const removals = new Map<string, StorageObstacle | undefined>();
  for (const { metadata } of cluster.nodes.filter(isUnreachable))
    removals.set(metadata.name, await removalBy(kubernetes, metadata.name, OUT_OF_SERVICE));
  return new LinstorSystem(view, cluster, evidence, removals);
};

export const linstorSettings: SettingStore = {
  readSetting: async ({ linstor }, { object, key }) => {
    if (!linstor) return undefined;
    if (object === CONTROLLER) return (await linstor.controllerProperties())[key] ?? null;
    const node = await linstor.node(object);
    return node && (node.props?.[key] ?? null);
  },
  // Its errors are about single satellites: read again.
  writeSetting: async ({ linstor }, { object, key }, value) => {
    const change = value === null ? { delete_props: [key] } : { override_props: { [key]: value } };
    if (object === CONTROLLER) await linstor?.setControllerProperties(change);
    else await linstor?.setProperties(object, change);
  },
};

/** LINSTOR's answers. @param cluster to name the claims of its volumes. @param removals see `removalBy`, by node. */
export class LinstorSystem implements StorageSystem {
  readonly name = LINSTOR;
  readonly evacuation: Evacuation;
  readonly batches: BatchRules;

  constructor(
    readonly view: LinstorView,
    private readonly cluster: ClusterObjects,
    private readonly evidence: LinstorEvidence,
    private readonly removals: ReadonlyMap<string, StorageObstacle | undefined> = new Map(),
  ) {
    this.evacuation = evacuationOf(view);
    this.batches = batchRulesOf(view);
  }

  doubts({ name, satellite }: Pick<NodeTarget, 'name' | 'satellite'>, settings: Settings): Finding[] {
    const { view, evidence, cluster } = this;
    // A running satellite that LINSTOR does not list may hold data. A dead one was removed with `linstor node lost`.
    const isUnknown =
      (satellite === true || evidence.satellites.includes(name)) &&
      !findNamed(view.nodes, name) &&
      cluster.nodes.some((node) => node.metadata.name === name && holds(node, 'Ready'));
    return [
      ...wrongLinstor(view, evidence, settings.linstorStoragePool),
      ...(isUnknown ? [`satellite ${name} is unknown to LINSTOR`] : []),
    ].map(wrongController);
  }

  faults(next: NextAbsence): Finding[] {
    return faultFindings(this.view, next);
  }

  copies(node: string): Copy[] {
    return this.on(node).map((replica) => ({
      volume: replica.name,
      bytes: sizeOf(replica),
      place: placeOfReplica(replica, this.view.pools),
    }));
  }

  directories(): string[] {
    return this.view.pools.map(placeOfPool).flatMap((place) => (typeof place === 'string' ? [] : place.path));
  }

  /** A replica on an offline satellite counts, because it returns with its node. */
  volumes(): VolumeCopies[] {
    const { view } = this;
    return view.definitions.map(({ name: resource }) => {
      const replicas = diskfulOf(view.resources, resource).filter(
        (one) => replicaHasData(one) || one.state === undefined,
      );
      const wanted = wantedPlaces(view, resource);
      return {
        ...this.identityOf(resource),
        object: `LINSTOR resource ${resource}`,
        copies: replicas.map((one) => ({ node: one.node_name, place: placeOfReplica(one, view.pools) })),
        rebuiltOn: nodesWithPoolFor(view, resource),
        bytes: Math.max(0, ...replicas.map(sizeOf)),
        ...(wanted !== undefined && { wanted }),
      };
    });
  }

  lastCopies(node: string, away: readonly string[]): LastCopy[] {
    return this.lastReplicas(node, away).map((replica) => {
      return {
        ...this.identityOf(replica.name),
        object: `LINSTOR resource ${replica.name}`,
        machine: machineOf(node, this.cluster),
        why: `no other node has a replica that is UpToDate: its last one is on ${node}`,
        next: person('Give it a second replica, and wait until it is UpToDate.'),
        place: placeOfReplica(replica, this.view.pools),
        remote: true,
      };
    });
  }

  /** A node whose satellite is offline is already away: its volumes are as available as they will be. */
  obstacles(node: string, absence: Absence): StorageObstacle[] {
    const isAway = !isOnline(this.view.nodes, node);
    const own = isAway ? [] : this.unavailable(node, absence);
    return absence.drained ? [...own, ...this.faulty(isAway ? [node, ...absence.others] : absence.others)] : own;
  }

  /** The VM is not deleted while a replica that stays on its data disk is in use. */
  refusals(node: string, departure: Departure): StorageObstacle[] {
    const removal = this.removals.get(node);
    if (removal) return [removal];
    if (!departure.isDiskKept || effectsOf(departure).vm === 'kept') return [];
    return this.on(node)
      .filter(({ state }) => state?.in_use)
      .flatMap(({ name }) =>
        stayingUsers(this.claimOf(name), node, this.cluster).map((user) => ({
          code: 'linstor-stays-in-use',
          object: `LINSTOR resource ${name}`,
          message: `The VM of ${node} could not be deleted, because ${user} would still use the LINSTOR resource ${name} there after the drain.`,
          next: person(`Stop its pod on ${node} during the rollout.`),
        })),
      );
  }

  /** A resource with two replicas needs a third satellite for its quorum. */
  notices(node: string, { returns }: Departure): Notice[] {
    const satellites = this.view.nodes.filter(({ type }) => isSatelliteType(type));
    const guarded = this.view.definitions.filter(({ props }) => (props?.[QUORUM] ?? 'off') !== 'off').length;
    const isThird = satellites.length === 3 && findNamed(satellites, node);
    if (returns || !isThird || guarded === 0) return [];
    return [
      {
        code: 'linstor-quorum-ends',
        object: 'LINSTOR',
        message: `DRBD's quorum will no longer protect ${counted(guarded, 'LINSTOR resource')} from a split brain, because only two satellites are left without ${node}.`,
        next: person('Run a satellite on a third node. It needs no disk.'),
      },
    ];
  }

  private unavailable(node: string, { others, drained }: Absence): StorageObstacle[] {
    const last = this.lastReplicas(node, others);
    return this.on(node).flatMap((replica): StorageObstacle[] => {
      const object = `LINSTOR resource ${replica.name}`;
      if (drained && replica.state?.in_use) {
        const found = `still in use on ${node}`;
        return [
          { code: 'linstor-still-in-use', object, found, message: `The ${object} is ${found}.`, temporary: true },
        ];
      }
      if (!last.includes(replica)) return this.quorumLost(replica, others);
      const peers = peersOf(this.view.resources, replica);
      if (peers.some(isDiskful)) {
        const found = 'its replicas on other nodes are not UpToDate';
        const message = `${node} cannot leave yet, because the other replicas of the ${object} are not UpToDate.`;
        return [{ code: 'linstor-syncing', object, found, message, temporary: true }];
      }
      const user = peers.find(({ state }) => state?.in_use);
      if (!user) return [];
      const message = `A pod on ${user.node_name} would lose access to the ${object}, because its only replica is on ${node}.`;
      const next = person('Stop its workload, or give it a second replica.');
      return [{ code: 'linstor-used-remotely', object, message, next }];
    });
  }

  /** Faults since the preflight, also of volumes that the node has no copy of: two problems at once may be one too many. */
  private faulty(away: readonly string[]): StorageObstacle[] {
    return faults(this.view.resources, away).map((found) => ({
      code: 'linstor-replica-faulty',
      object: 'LINSTOR resource',
      found,
      message: `The node cannot leave while LINSTOR has a faulty replica (${found}).`,
      temporary: true,
    }));
  }

  settings(node: string, kept: boolean): Setting[] {
    if (!kept || this.on(node).length === 0) return [];
    return [NO_BALANCING, { system: LINSTOR, object: node, key: EVICT, away: 'false' }];
  }

  left(): RemainingWork {
    return leftToSync(this.view.resources);
  }

  rebuilds(node: string, gone: readonly string[] = []): Rebuild[] {
    if (this.on(node).length === 0) return [];
    const satellite = findNamed(this.view.nodes, node);
    if (satellite?.connection_status !== 'ONLINE')
      return [{ copy: `satellite ${node}`, state: satellite?.connection_status ?? 'not registered', bytes: 0 }];
    const empty = this.view.pools
      .filter((pool) => sameName(pool.node_name, node) && isUnusable(pool))
      .map((pool) => ({ copy: `storage pool ${pool.storage_pool_name}`, state: 'has no capacity', bytes: 0 }));
    return [...empty, ...this.on(node).flatMap((replica) => rebuildOf(replica, gone))];
  }

  /** DRBD stops a volume's IO when too few of its replicas are connected. */
  private quorumLost(replica: LinstorResource, others: readonly string[]): StorageObstacle[] {
    const { nodes, resources, definitions } = this.view;
    const quorum = findNamed(definitions, replica.name)?.props?.[QUORUM] ?? 'off';
    if (quorum === 'off' || !isDrbd(replica)) return [];
    const peers = peersOf(resources, replica).filter(hasVote);
    const online = peers.filter(({ node_name: name }) => !isAmongNames(name, others) && isOnline(nodes, name));
    const total = 1 + peers.filter(isDiskful).length;
    const good = online.filter((peer) => isDiskful(peer) && isUpToDate(peer)).length;
    const witnesses = peers.filter((peer) => !isDiskful(peer)).length;
    const votes = online.filter((peer) => !isDiskful(peer)).length;
    if (good > total / 2 || (good === total / 2 && votes > witnesses / 2)) return [];
    return [
      {
        code: 'linstor-quorum-lost',
        object: `LINSTOR resource ${replica.name}`,
        message: `DRBD would stop all reads and writes of the LINSTOR resource ${replica.name} while ${replica.node_name} is away. ${good} of its ${total} replicas would stay connected, which is no quorum.`,
        next: person('Give it a tie breaker or another replica, on a node that stays up.'),
      },
    ];
  }

  private on(node: string): LinstorResource[] {
    return diskfulOn(this.view.resources, node);
  }

  private lastReplicas(node: string, away: readonly string[]): LinstorResource[] {
    const serving = this.view.nodes.filter(({ name }) => !isAmongNames(name, away));
    const last = lastCopies(serving, this.view.resources, node);
    return this.on(node).filter(({ name }) => last.includes(name));
  }

  private claimOf(resource: string): string {
    return this.identityOf(resource).name;
  }

  private identityOf(resource: string): Identity {
    const volume = this.cluster.volumes.find(
      ({ spec: { csi } = {} }) => csi?.driver === LINSTOR_DRIVER && sameName(csi.volumeHandle, resource),
    );
    const name = volume ? claimOf(volume) : resource;
    const uid = volume?.metadata.uid ?? this.view.definitions.find((one) => sameName(one.name, resource))?.uuid;
    return { name, uid, usedBy: usersOf(name, this.cluster) };
  }
}

/** The satellite is ONLINE some seconds before it reports the state of its replicas. */
function rebuildOf(replica: LinstorResource, gone: readonly string[]): Rebuild[] {
  const { name: copy } = replica;
  if (hasFlag(replica, 'DELETE')) return [];
  if (!replica.state) return [{ copy, state: 'not reported by its satellite yet', bytes: 0 }];
  if (!isDrbd(replica)) return [];
  const left = receivedShare(replica);
  if (!isUpToDate(replica)) {
    const state = (replica.volumes ?? []).map((volume) => volume.state?.disk_state ?? 'no disk state').join(', ');
    return [{ copy, state, bytes: left === undefined ? 0 : Math.round(sizeOf(replica) * (1 - left)) }];
  }
  const others = [...runningSyncs(replica), ...pendingConnections(replica, gone)];
  return others.length > 0 ? [{ copy, state: others.join(', '), bytes: 0 }] : [];
}
