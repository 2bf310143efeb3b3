import { omit } from 'es-toolkit/object/omit';
import { sumBy } from 'es-toolkit/math/sumBy';
import { hasEnded } from '../../../clients/podLife.js';
import { unopenableVolumes } from '../../../dataDisk/keys.js';
import { isLossAccepted, missingConsent } from '../../../storage/acceptance.js';
import type {
  Departure,
  EarlierDepartures,
  LastCopy,
  StorageObstacle,
  ReplicasToMove,
  StorageSystem,
} from '../../../storage/backend.js';
import { sortLastCopies, staysOnDataDisk, type KeptPlaces } from '../../../storage/dataDisk.js';
import { departureOf, obstaclesToLeaving } from '../../../storage/departure.js';
import { describeCopy, copyName } from '../../../storage/guard.js';
import { podsByVolume, usesVolume } from '../../../workloads/objects.js';
import { distinctFindings, findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { namespacedName, type Pod } from '../../../clients/kubernetesObjects.js';
import { leavesService, effectsOf, isVmGone } from '../../../runtime/contract/nodeChange.js';
import { lossFindings } from './losses.js';
import { movingPods, type Drain } from '../pods/pods.js';
import { workloadsDown } from '../pods/podWarnings.js';
import type { NodeChange, PreflightRequest } from '../../request.js';
import type { ClusterSnapshot } from '../../snapshot.js';
import { valueOf } from '../../../runtime/read.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { ended, named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { plannedFate, planKeepsDisk } from './plannedFate.js';

const { blocker, warning } = findingsAbout('storage');

/** What one storage system keeps on a node, and what happens to it when the node is replaced. */
export interface NodeStorage {
  system: string;
  copies: number;
  /** 0 if not known. */
  bytes: number;
  /**
   * stays: on its data disk, only what changes meanwhile is copied. moved: to other nodes, before the VM is deleted.
   * rebuilt: copied again from other nodes. lost: deleted with the VM.
   */
  fate: 'stays' | 'moved' | 'rebuilt' | 'lost';
}

/** Every storage system of the cluster; none if it could not be read. */
export function systemsOf({ kubernetes }: ClusterSnapshot): StorageSystem[] {
  return valueOf(kubernetes)?.storage.systems ?? [];
}

export function storageOfNode(change: NodeChange, snapshot: ClusterSnapshot): NodeStorage[] {
  return systemsOf(snapshot).flatMap((system) => {
    const copies = system.copies(change.name);
    if (copies.length === 0) return [];
    const bytes = sumBy(copies, (copy) => copy.bytes);
    return [{ system: system.name, copies: copies.length, bytes, fate: fateOf(system, change, snapshot) }];
  });
}

function fateOf(system: StorageSystem, change: NodeChange, snapshot: ClusterSnapshot): NodeStorage['fate'] {
  if (copiesStay(system, change, snapshot)) return 'stays';
  if (system.evacuation) return isVmGone(change) ? 'rebuilt' : 'moved';
  if (effectsOf(change).vm === 'kept') return 'stays';
  return system.rebuilds ? 'rebuilt' : 'lost';
}

/** Whether the system's copies need not be moved away, because they are on a data disk that outlives the VM. */
export function copiesStay(system: StorageSystem, change: NodeChange, snapshot: ClusterSnapshot): boolean {
  if (!planKeepsDisk(change) || (change.alwaysEvacuates && system.evacuation)) return false;
  return (
    (leavesService(change) && effectsOf(change).vm === 'kept') ||
    staysOnDataDisk(system, change.name, keptOn(change.name, snapshot))
  );
}

/** The places of the node that are on its data disks. */
export function keptOn(node: string, { disks }: ClusterSnapshot): KeptPlaces {
  return disks?.[node]?.places ?? { paths: [] };
}

interface LastCopies {
  /** How the nodes leave that the same run changes first. */
  earlier: EarlierDepartures;
  copies: LastCopy[];
  /** Those that are deleted with the VM. */
  lost: LastCopy[];
  /** Those that stay on its data disk. */
  waiting: LastCopy[];
}

/** The data that only this node has when it leaves. @param changes the whole rollout. */
export function lastCopiesOn(change: NodeChange, changes: NodeChange[], snapshot: ClusterSnapshot): LastCopies {
  const { name: node } = change;
  const unmoved = systemsOf(snapshot).filter((system) => !system.evacuation || copiesStay(system, change, snapshot));
  const before = changes.slice(0, changes.indexOf(change)).filter(leavesService);
  const earlier = new Map(before.map((other) => [other.name, departureIn(other, snapshot)]));
  const copies = unmoved.flatMap((system) => system.lastCopies(node, [], earlier, departureIn(change, snapshot)));
  const kept = planKeepsDisk(change) ? sortLastCopies(copies, keptOn(node, snapshot)) : { lost: copies, waiting: [] };
  return { earlier, copies, lost: effectsOf(change).vm === 'kept' ? [] : kept.lost, waiting: kept.waiting };
}

/** Volumes that would be lost with the VM, or that would not be available without the node. The replacement checks both, too. */
export function nodeStorageFindings(
  change: NodeChange,
  drain: Drain,
  snapshot: ClusterSnapshot,
  { settings, changes }: PreflightRequest,
): Finding[] {
  const down = workloadsDown(drain);
  const { name: node } = change;
  const systems = systemsOf(snapshot);
  const { earlier, lost, waiting } = lastCopiesOn(change, changes, snapshot);
  const departure = departureIn(change, snapshot);
  const obstacles = obstaclesToLeaving(systems, node, departure, {
    settings,
    earlier,
    evacuates: change.alwaysEvacuates,
  });
  const separation = separationOf(change, drain, snapshot, settings, waiting);
  const obstructed = new Set(obstacles.map(({ object }) => object));
  const disks = snapshot.disks?.[node];
  const volumes = departure.isDiskKept && effectsOf(departure).vm !== 'kept' ? (disks?.volumes ?? []) : [];
  return [
    ...unopenableVolumes(node, volumes),
    ...lossFindings(lost, change, settings, departure.isDiskKept && (!disks || disks.isUnread === true)),
    ...noticeFindings(systems, node, departure, settings),
    ...obstacles.map((one) => obstacleFinding(one, node, 'rollout')),
    ...waiting
      .filter((copy) => !isReportedDown(copy, down))
      .filter((copy) => !obstructed.has(copy.object) && separation(copy).length === 0)
      .map((copy) =>
        warning('volume-waits-for-node', {
          node,
          object: describeCopy(copy),
          effect: 'downtime',
          message: `${copyName(copy)} will be unavailable until ${node} is back, because ${ended(copy.why)} Its data stays on the data disk.`,
        }),
      ),
  ];
}

/** Pods that the drain would move away from the only copy of their volume. */
export function separationFindings(
  change: NodeChange,
  drain: Drain,
  snapshot: ClusterSnapshot,
  { settings, changes }: PreflightRequest,
): Finding[] {
  const { copies, waiting } = lastCopiesOn(change, changes, snapshot);
  return copies.flatMap(separationOf(change, drain, snapshot, settings, waiting));
}

/** @param waiting the last copies that stay on the node's data disk. */
function separationOf(
  change: NodeChange,
  drain: Drain,
  snapshot: ClusterSnapshot,
  settings: Settings,
  waiting: LastCopy[],
): (copy: LastCopy) => Finding[] {
  const [node, departure] = [change.name, departureIn(change, snapshot)];
  const directories = directoriesOn(node, systemsOf(snapshot));
  // Pods elsewhere that use such a copy block the drain. A copy that is lost with its VM is a blocker anyway.
  const isNeeded = (copy: LastCopy): boolean => {
    const accepted = isLossAccepted(copy, settings);
    if (waiting.includes(copy)) return copy.remote === true || !accepted;
    if (copy.remote) return accepted || effectsOf(departure).vm === 'kept';
    return effectsOf(departure).vm === 'kept' && !accepted && directories.has(copy.name);
  };
  // With a data disk, the obstacles include pods that already run on other nodes.
  const elsewhere = (copy: LastCopy): Pod[] =>
    copy.remote && !departure.isDiskKept ? runningElsewhere(copy, node, snapshot) : [];
  return (copy) => (isNeeded(copy) ? separatedFrom(copy, node, [...movingPods(drain), ...elsewhere(copy)]) : []);
}

export function noticeFindings(
  systems: readonly StorageSystem[],
  node: string,
  departure: Departure,
  settings: Settings,
): Finding[] {
  const notices = systems.flatMap((system) => system.notices?.(node, departure) ?? []);
  // Without its consent, a notice is one of the obstacles.
  return notices
    .filter(({ consent = [] }) => missingConsent(consent, settings) === undefined)
    .map(({ code, object, message, next }) => warning(code, { node, object, message, ...(next && { next }) }));
}

/** @param waiter what waits for an obstacle that passes. */
export function obstacleFinding({ code, ...obstacle }: StorageObstacle, node: string, waiter: string): Finding {
  if (!obstacle.temporary) return blocker(code, { node, ...obstacle });
  const next = person(`Nothing to do: the ${waiter} waits for it.`);
  return warning(code, { node, ...omit(obstacle, ['temporary']), next });
}

/** That a volume is unavailable is no news if all of its workloads are known to be down. */
export function isReportedDown({ usedBy }: LastCopy, down: ReadonlySet<string>): boolean {
  return usedBy.length > 0 && usedBy.every((workload) => down.has(workload));
}

/** Volumes that no system replicates, and that a pod on another node would find empty. */
export function directoriesOn(node: string, systems: readonly StorageSystem[]): Set<string> {
  const copies = systems.filter(({ rebuilds }) => !rebuilds).flatMap((system) => system.copies(node));
  return new Set(copies.filter(({ place }) => typeof place !== 'string').map(({ volume }) => volume));
}

/** What the evacuations of these nodes would meet. */
export function evacuationFindings(
  waiting: NodeChange[],
  snapshot: ClusterSnapshot,
  { changes, settings }: PreflightRequest,
): Finding[] {
  return distinctFindings(
    systemsOf(snapshot).flatMap((system) =>
      waiting.flatMap((change) => {
        const before = changes.slice(0, changes.indexOf(change));
        const earlier = before.filter((other) => leavesService(other) && !copiesStay(system, other, snapshot));
        const removed = before.some(({ action }) => action === 'add')
          ? []
          : [...earlier, change].filter(({ action }) => action === 'remove');
        const kept = copiesStay(system, change, snapshot);
        const names = (some: NodeChange[]): string[] => some.map(({ name }) => name);
        return system.evacuation?.findings(change.name, settings, kept, names(earlier), names(removed)) ?? [];
      }),
    ),
  );
}

/** What their evacuations move, by node. Empty without a system that evacuates. */
export function movedReplicas(
  changes: NodeChange[],
  snapshot: ClusterSnapshot,
  settings: Settings,
): Record<string, ReplicasToMove> {
  const moved: Record<string, ReplicasToMove> = {};
  for (const system of systemsOf(snapshot)) {
    if (!system.evacuation) continue;
    for (const change of changes) {
      const sum = (moved[change.name] ??= { count: 0, bytes: 0 });
      if (isVmGone(change) || copiesStay(system, change, snapshot)) continue;
      const { count, bytes } = system.evacuation.replicas(change.name, settings);
      moved[change.name] = { count: sum.count + count, bytes: sum.bytes + bytes };
    }
  }
  return moved;
}

/** About whole storage systems. */
export function storageWarnings(snapshot: ClusterSnapshot): Finding[] {
  return systemsOf(snapshot).flatMap(({ warnings = [] }) => warnings.map((notice) => warning(notice.code, notice)));
}

export function departureIn(change: NodeChange, snapshot: ClusterSnapshot): Departure {
  const { name, action } = change;
  const way = {
    action,
    isDiskKept: planKeepsDisk(change),
    isDiskReattached: plannedFate(change) === 'reattached',
  };
  return departureOf(way, keptOn(name, snapshot));
}

function runningElsewhere({ name }: LastCopy, node: string, { kubernetes }: ClusterSnapshot): Pod[] {
  const isElsewhere = ({ spec: { nodeName } = {} }: Pod): boolean => nodeName !== undefined && nodeName !== node;
  return podsByVolume(valueOf(kubernetes)?.pods ?? [], [name]).filter((pod) => isElsewhere(pod) && !hasEnded(pod));
}

/**
 * Pods that would start without their data, or use it over the network: then its storage system does not allow the
 * drain, or could not serve it without the node.
 */
export function separatedFrom(copy: LastCopy, node: string, away: readonly Pod[]): Finding[] {
  const pods = away.filter((pod) => usesVolume(pod, copy.name)).map(namespacedName);
  if (pods.length === 0) return [];
  return [
    blocker('pod-leaves-volume', {
      node,
      object: describeCopy(copy),
      message: `${named(pods)} would run without the volume ${copy.name}, because the drain moves the workload to another node, and only ${node} has the data.`,
      next: person(
        `Give it a copy on another node; or stop its workload during the rollout, or bind it to ${node} (nodeSelector).`,
      ),
    }),
  ];
}
