import type { Pod } from '../../clients/kubernetesObjects.js';
import type { RemainingWork } from '../../runtime/time/waiting.js';
import {
  BACK_UP,
  toSave,
  type Absence,
  type Copy,
  type Departure,
  type DrainHold,
  type EarlierDepartures,
  type LastCopy,
  type Notice,
  type StorageObstacle,
  type Rebuild,
  type Setting,
  type StorageReader,
  type StorageSystem,
  type VolumeCopies,
} from '../../storage/backend.js';
import { type ClusterObjects, volumeHasData, identityOf, machineOf, type Identity } from '../../workloads/objects.js';
import {
  DRIVER,
  longhornVolumeIdentity,
  endsWithPod,
  isHealthyReplica,
  isInstanceManager,
  isVolumeInUse,
  LONGHORN_API,
  NAME,
  placeOfDisk,
  volumeOf,
  type LonghornAttachment,
  type Engine,
  type LonghornNode,
  type LonghornObjects,
  type LonghornVolume,
  type Replica,
  type SettingObject,
} from './objects.js';
import { holdOn } from './drainHold.js';
import { DRAIN_POLICY, predictLonghornDrain, isDueToMove, type LonghornDrain, replicasMovedBy } from './drainPolicy.js';
import { leftToRebuild, percent, progressOf, usedIn } from './progress.js';
import { neverDetached, neverRebuilt, neverReleased } from './refusals.js';
import { Replicas } from './replicas.js';
import { readChartValues, chartResetWarnings, settingsFor } from './settings.js';
import { named } from '../../runtime/words.js';
import { person } from '../../runtime/findings/ways.js';
import { effectsOf } from '../../runtime/contract/nodeChange.js';

const OR_DELETE = 'or, only if you do not need its data, stop its workload and delete its claim and its volume';

/** Longhorn's replicas. A failed one is reused when its node returns, and only receives what has changed. */
export const readLonghorn: StorageReader = async ({ view }, cluster) => {
  const [replicas, nodes, volumes, engines, settings, attachments] = await Promise.all([
    view.list<Replica>(`${LONGHORN_API}/replicas`),
    view.list<LonghornNode>(`${LONGHORN_API}/nodes`),
    view.list<LonghornVolume>(`${LONGHORN_API}/volumes`),
    view.list<Engine>(`${LONGHORN_API}/engines`),
    view.list<SettingObject>(`${LONGHORN_API}/settings`),
    view.list<LonghornAttachment>(`${LONGHORN_API}/volumeattachments`),
  ]);
  const chartValues = await view.once(readChartValues, view.session.kubernetes, settings);
  return new Longhorn(cluster, { replicas, nodes, volumes, engines, settings, attachments, chartValues });
};

class Longhorn implements StorageSystem {
  readonly name = NAME;
  private readonly replicas: Replicas;
  private readonly unlocated: Map<string, Identity>;

  constructor(
    private readonly cluster: ClusterObjects,
    private readonly objects: LonghornObjects,
  ) {
    this.replicas = new Replicas(objects, cluster);
    this.unlocated = withoutReplicas(objects, cluster);
  }

  copies(node: string): Copy[] {
    return this.replicas.on(node).map(({ spec }) => ({
      volume: spec?.volumeName ?? '',
      bytes: Number(spec?.volumeSize ?? 0),
      place: placeOfDisk(spec?.diskPath),
    }));
  }

  directories(): string[] {
    return this.objects.nodes.flatMap(({ spec }) => Object.values(spec?.disks ?? {}).flatMap(({ path }) => path ?? []));
  }

  volumes(): VolumeCopies[] {
    const { replicas } = this;
    return this.objects.volumes.map(({ metadata, spec: { numberOfReplicas: wanted, size } = {} }) => ({
      ...longhornVolumeIdentity(metadata, this.cluster),
      object: `Longhorn volume ${metadata.name}`,
      copies: replicas
        .good(metadata.name, [])
        .map(({ spec }) => ({ node: spec?.nodeID ?? '', place: placeOfDisk(spec?.diskPath) })),
      bytes: Number(size ?? 0),
      ...(wanted !== undefined && { wanted }),
      ...(this.isMadeAgain(metadata.name) && { rebuiltOn: replicas.nodesFor(metadata.name) }),
    }));
  }

  /** Whether a replica that is deleted with its VM gets a successor. */
  private isMadeAgain(volume: string): boolean {
    const { replicas } = this;
    const isMoved = replicasMovedBy(replicas.setting(DRAIN_POLICY)) === 'all';
    return !replicas.rebuildsAreOff && (isMoved || replicas.isAttached(volume) || replicas.isRebuiltOffline(volume));
  }

  drainHold(pod: Pod): DrainHold | undefined {
    if (!isInstanceManager(pod)) return undefined;
    return holdOn(pod.spec?.nodeName ?? '', this.replicas, this.objects, this.cluster);
  }

  lastCopies(node: string, away: readonly string[], earlier?: EarlierDepartures, departure?: Departure): LastCopy[] {
    const { fates, guardsLastReplicas } = predictLonghornDrain(this.replicas, node, departure, away);
    const replicas = this.lastReplicas(node, away, earlier).map(({ volume, copy }): LastCopy => {
      if (fates.some((one) => one.volume === volume && one.fate === 'moves')) return copy;
      const next = toSave(copy.next.text.replace(/\.$/, ''), OR_DELETE);
      return {
        ...copy,
        ...(guardsLastReplicas && { remote: true }),
        ...(this.outlivesDrain(copy, node) && { next, mustBeDeleted: true }),
      };
    });
    return [...replicas, ...unlocatedCopies(node, this.objects, this.unlocated, this.cluster)];
  }

  /** Whether a last replica that does not move still counts as healthy after the drain: then Longhorn never deletes it. */
  private outlivesDrain({ name }: LastCopy, node: string): boolean {
    return !endsWithPod(name, this.cluster) && this.replicas.isReady(node);
  }

  private lastReplicas(
    node: string,
    away: readonly string[],
    earlier: EarlierDepartures = new Map(),
  ): { volume: string; copy: LastCopy }[] {
    // Two replicas of one volume may be on two disks of the node.
    const volumes = new Map(this.replicas.on(node).map((replica) => [volumeOf(replica), replica]));
    const givenUp = new Set([...earlier].flatMap(([other, departure]) => this.givenUp(other, departure)));
    return [...volumes].flatMap(([volume, replica]) => {
      const others = this.replicas.good(volume, [node, ...away]);
      if (!others.every((other) => givenUp.has(other))) return [];
      const copy = lastCopy(volume, replica, this.cluster);
      if (others.length === 0) return [{ volume, copy }];
      const nodes = others.map(({ spec }) => spec?.nodeID).join(', ');
      const why = `this run first deletes its replicas on ${nodes}, and does not wait for new ones: its last good one is then on ${node}`;
      const next = toSave(
        'start its workload, so that Longhorn rebuilds them, or change fewer nodes in one run (--nodes)',
      );
      return [{ volume, copy: { ...copy, why, next } }];
    });
  }

  /** The replicas that are deleted with the node's VM, and not rebuilt before the next node leaves. */
  private givenUp(node: string, departure: Departure): Replica[] {
    if (effectsOf(departure).vm === 'kept') return [];
    return staying(predictLonghornDrain(this.replicas, node, departure)).filter(
      ({ spec }) =>
        departure.deletes(placeOfDisk(spec?.diskPath)) &&
        !(departure.returns && this.replicas.isAttached(spec?.volumeName)),
    );
  }

  /** On a dead node, Longhorn has already given up its volumes and replicas. */
  refusals(node: string, departure: Departure): StorageObstacle[] {
    if (!this.replicas.isReady(node)) return [];
    const drain = predictLonghornDrain(this.replicas, node, departure);
    return [
      ...neverDetached(node, this.objects, this.cluster),
      ...neverReleased(node, drain, this.replicas, this.cluster),
      ...(departure.returns ? neverRebuilt(node, staying(drain), departure, this.replicas) : []),
    ];
  }

  notices(node: string, departure: Departure): Notice[] {
    const drain = predictLonghornDrain(this.replicas, node, departure);
    return [...this.lostReplicas(node, departure), ...chartResetWarnings(drain, this.objects)];
  }

  private lostReplicas(node: string, departure: Departure): Notice[] {
    const { replicas } = this;
    const volumes = this.givenUp(node, departure)
      .filter(isHealthyReplica)
      .map(({ metadata, spec }) => ({ ...metadata, name: spec?.volumeName ?? '' }))
      .filter(({ name }) => !replicas.isAttached(name) && replicas.good(name, [node]).length > 0)
      .filter(({ name }) => !(departure.returns && replicas.isRebuiltOffline(name)));
    if (volumes.length === 0) return [];
    const names = volumes.map((volume) => longhornVolumeIdentity(volume, this.cluster).name);
    return [
      {
        code: 'longhorn-replica-lost',
        object: 'detached Longhorn volumes',
        message: `${named(names)} will have one replica less after the VM of ${node} is deleted, because Longhorn does not rebuild a detached volume.`,
        next: person('Longhorn rebuilds it when a pod uses the volume again.'),
      },
    ];
  }

  obstacles(node: string, absence: Absence): StorageObstacle[] {
    return [...this.unavailable(node, absence), ...this.withOneCopyLeft(node, absence)];
  }

  /** Volumes that lack a copy now, and would have a single one without the node. */
  private withOneCopyLeft(node: string, { others }: Absence): StorageObstacle[] {
    return this.replicas.volumesOn(node).flatMap((volume): StorageObstacle[] => {
      const { state, robustness } = this.replicas.volume(volume)?.status ?? {};
      // Longhorn completes a volume only while a pod uses it.
      if (state !== 'attached' || robustness !== 'degraded') return [];
      if (this.replicas.good(volume, [node, ...others]).length !== 1 || !this.replicas.willGrow(volume)) return [];
      const [object, progress] = [`Longhorn volume ${volume}`, this.progressOf(volume)];
      const found = `a replica is missing, and only one is healthy on other nodes${progress}`;
      const message = `${node} cannot leave yet, because the ${object} would have only one healthy replica. A missing one is not rebuilt yet${progress}.`;
      return [{ code: 'longhorn-degraded', object, found, message, temporary: true }];
    });
  }

  private unavailable(node: string, { others }: Absence): StorageObstacle[] {
    return this.lastReplicas(node, others).flatMap(({ volume, copy }): StorageObstacle[] => {
      const [name, object] = [copy.name, `${copy.name} (${copy.object})`];
      const { state, currentNodeID: user } = this.replicas.volume(volume)?.status ?? {};
      const copies = this.replicas.of(volume).filter(({ spec }) => spec?.nodeID !== node);
      const outdated = copies.filter(({ spec }) => Boolean(spec?.healthyAt) && Boolean(spec?.failedAt));
      const isRebuilt = state === 'attached' && copies.length > 0 && this.replicas.willGrow(volume);
      if (isRebuilt) {
        const found = `its replicas on other nodes are not healthy yet${this.progressOf(volume)}`;
        const message = `${node} cannot leave yet, because the other replicas of the volume ${name} are not healthy yet${this.progressOf(volume)}.`;
        return [{ code: 'longhorn-rebuilding', object, found, message, temporary: true }];
      }
      if (outdated.length > 0) {
        const message = `The volume ${name} could lose recent data while ${node} is away, because Longhorn would use its outdated replicas on other nodes.`;
        const next = person(
          'Start its workload until Longhorn has rebuilt them, or delete only these outdated replicas in Longhorn.',
        );
        return [{ code: 'longhorn-replicas-outdated', object, message, next }];
      }
      if (state !== 'attached' || !user || user === node) return [];
      const message = `A pod on ${user} would lose access to the volume ${name}, because its only replica is on ${node}.`;
      const next = person('Stop its workload, or give it a second replica.');
      return [{ code: 'longhorn-used-remotely', object, message, next }];
    });
  }

  settings(node: string, _kept: boolean, departure: Departure): Setting[] {
    return settingsFor(predictLonghornDrain(this.replicas, node, departure), this.objects);
  }

  /**
   * Longhorn rebuilds replicas of detached volumes only when a pod uses them again, and none of a volume that has got
   * another one meanwhile. It does not report how many bytes differ.
   */
  rebuilds(node: string): Rebuild[] {
    const held = this.replicas.volumesOn(node);
    return this.replicas
      .on(node)
      .filter((replica) => !isHealthyReplica(replica) && !(replica.spec?.failedAt && held.includes(volumeOf(replica))))
      .map(volumeOf)
      .filter((volume) => this.isIncomplete(volume))
      .map((volume) => ({ copy: volume, state: `is rebuilt${this.progressOf(volume)}`, bytes: 0 }));
  }

  left(): RemainingWork {
    return leftToRebuild(usedIn(this.objects));
  }

  private isIncomplete(name: string): boolean {
    const volume = this.replicas.volume(name);
    return volume !== undefined && isVolumeInUse(volume) && volume.status?.robustness !== 'healthy';
  }

  private progressOf(volume: string): string {
    return percent(progressOf(this.objects.engines, volume));
  }
}

function staying({ fates }: LonghornDrain): Replica[] {
  return fates.filter((one) => !isDueToMove(one)).map(({ replica }) => replica);
}

function lastCopy(volume: string, { metadata, spec }: Replica, cluster: ClusterObjects): LastCopy {
  return {
    ...longhornVolumeIdentity({ ...metadata, name: volume }, cluster),
    object: `Longhorn volume ${volume}`,
    machine: machineOf(spec?.nodeID ?? '', cluster),
    why: `it has no healthy replica on another node and disk that are Ready: its last good one is on ${spec?.nodeID}`,
    next: toSave(
      'give it a second replica (numberOfReplicas), and wait until Longhorn has rebuilt it, which needs a pod that uses it',
    ),
    afterLoss:
      'Longhorn cannot use the new disk while it lists a lost volume: delete its claim first, or the rollout stops for that',
    place: placeOfDisk(spec?.diskPath),
  };
}

/**
 * Volumes that may be on any disk of Longhorn. Erasure-coded ones have shards instead of replicas, and during an upgrade
 * the cluster may not serve Longhorn's API.
 */
function withoutReplicas({ replicas, volumes }: LonghornObjects, cluster: ClusterObjects): Map<string, Identity> {
  const located = new Set(replicas.map(({ spec }) => spec?.volumeName));
  const found = new Map<string, Identity>();
  for (const { metadata } of volumes)
    if (!located.has(metadata.name) && metadata.deletionTimestamp === undefined)
      found.set(metadata.name, longhornVolumeIdentity(metadata, cluster));
  for (const volume of cluster.volumes.filter(volumeHasData)) {
    const { csi } = volume.spec ?? {};
    if (csi?.driver === DRIVER && !located.has(csi.volumeHandle))
      found.set(csi.volumeHandle, identityOf(volume, cluster));
  }
  return found;
}

function unlocatedCopies(
  node: string,
  { nodes }: LonghornObjects,
  volumes: Map<string, Identity>,
  cluster: ClusterObjects,
): LastCopy[] {
  const disks = nodes.find(({ metadata }) => metadata.name === node)?.spec?.disks ?? {};
  if (nodes.length > 0 && Object.keys(disks).length === 0) return [];
  return [...volumes].map(([volume, identity]) => ({
    ...identity,
    object: `Longhorn volume ${volume}`,
    machine: machineOf(node, cluster),
    why: `Longhorn lists no replica of it, so its data cannot be located: it may be on ${node}`,
    next: toSave(`if the volume is gone, delete its PersistentVolume; otherwise repair Longhorn, or ${BACK_UP}`),
    place: 'unknown',
  }));
}
