import { type CsiNode, type Node, type Pod, holds } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import type { Settings } from '../runtime/contract/contract.js';
import { amounts, requestsOf } from '../scheduler/requests.js';
import { podController, workloadOf } from './objects.js';
import { isAcceptedMissing, subjectOf, subjectOn } from './accepted.js';
import { lackedNetworks, requestedNetworks } from './networks.js';
import { type Owners, ownersOf } from './operators.js';
import { keepsCrashing } from './podState.js';
import { byWorkload, isReplica, withSiblings } from './replicas.js';

/** What a node served before it was changed. Plain JSON, kept in the rollout lease. */
export interface ServedByNode {
  node: string;
  /** The release that it ran. */
  from: string;
  /** Workloads with a Ready pod on it, with their Ready pods in the whole cluster. */
  workloads: Record<string, number>;
  /** Those of `workloads` whose pods belong to an operator directly. Absent: none. */
  owners?: Owners;
  /** DaemonSets with a Ready pod on it. */
  daemons: string[];
  /** Its allocatable extended resources. `used`: a pod asked for it. */
  devices: Record<string, { count: number; used: boolean }>;
  /** Its CSI drivers. */
  drivers: string[];
  /** The devices that it offers through resource claims, by driver. Absent: none. */
  claimable?: Record<string, number>;
  /** The attachments of Multus whose links it has, as NAMESPACE/NAME. Absent: none. */
  attachments?: string[];
  /** Those of `workloads` and `daemons` whose pods have the networks that they ask Multus for. Absent: none. */
  networked?: string[];
  /** Only while the node is in progress. Absent in a lease of an earlier release. */
  machine?: UsableMachine;
}

export interface UsableMachine {
  /** The uid of its Node object. */
  uid: string;
  boot: string;
  /** See `pluginStarts`. */
  plugins: Record<string, string>;
  /** No one had issued the serving certificate that its kubelet asked for. */
  lacksCertificate: boolean;
}

/** A node that is not Ready serves nothing, whatever its last status shows. */
export function servedBy(
  node: Node,
  { pods, csiNodes }: { pods: Pod[]; csiNodes: CsiNode[] },
  now: number,
): ServedByNode {
  const { name } = node.metadata;
  const identity = { node: name, from: reportedRelease(node) };
  if (!holds(node, 'Ready')) return { ...identity, workloads: {}, daemons: [], devices: {}, drivers: [] };
  const isHere = ({ spec }: Pod): boolean => spec?.nodeName === name;
  const working = withSiblings(name, pods).filter((pod) => isWorking(pod, now));
  const workloads = [...byWorkload(working.filter(isReplica))].filter(([, own]) => own.some(isHere));
  const owners = ownersOf(workloads.flatMap(([, own]) => own));
  const devices = Object.entries(devicesOf(node));
  const networked = [...byWorkload(working.filter((pod) => requestedNetworks(pod).length > 0))]
    .filter(([, own]) => own.some(isHere) && own.every((pod) => lackedNetworks(pod).length === 0))
    .map(([workload]) => workload);
  return {
    ...identity,
    workloads: Object.fromEntries(workloads.map(([workload, own]) => [workload, own.length])),
    daemons: working.filter((pod) => isHere(pod) && podController(pod)?.kind === 'DaemonSet').map(workloadOf),
    devices: Object.fromEntries(devices.map(([device, count]) => [device, { count, used: isUsed(device, pods) }])),
    drivers: csiNodes.filter(({ metadata }) => metadata.name === name).flatMap(driversOf),
    ...(Object.keys(owners).length > 0 && { owners }),
    ...(networked.length > 0 && { networked }),
  };
}

/** Whether the pod must be back after its node was changed. */
export function isWorking(pod: Pod, now: number): boolean {
  return isServing(pod) && !keepsCrashing(pod, now);
}

export function reportedRelease({ status }: Node): string {
  return `${status?.nodeInfo?.osImage ?? ''} ${status?.nodeInfo?.kubeletVersion ?? ''}`;
}

/** Extended resources are those with a domain: what device plugins offer. */
export function devicesOf({ status }: Node): Record<string, number> {
  const all = Object.entries(amounts(status?.allocatable));
  return Object.fromEntries(all.filter(([name, count]) => name.includes('/') && count > 0));
}

export function isUsed(device: string, pods: Pod[]): boolean {
  return pods.some((pod) => isLiving(pod) && (requestsOf(pod)[device] ?? 0) > 0);
}

export function driversOf({ spec }: CsiNode): string[] {
  return (spec?.drivers ?? []).map(({ name }) => name);
}

export function servesNothing({
  workloads,
  daemons,
  devices,
  drivers,
  claimable = {},
  attachments = [],
}: ServedByNode): boolean {
  return [workloads, daemons, devices, drivers, claimable, attachments].every((part) => Object.keys(part).length === 0);
}

/** The record without what `rollout.acceptMissing` names. */
export function withoutAccepted<T extends ServedByNode>(served: T, settings: Settings): T {
  const counts = (workload: string): boolean => !isAcceptedMissing(subjectOf(workload), settings);
  const countsHere = (name: string): boolean => !isAcceptedMissing(subjectOn(served.node, name), settings);
  const { claimable, attachments } = served;
  return {
    ...served,
    ...(claimable && { claimable: Object.fromEntries(Object.entries(claimable).filter(([name]) => countsHere(name))) }),
    ...(attachments && { attachments: attachments.filter(countsHere) }),
    workloads: Object.fromEntries(Object.entries(served.workloads).filter(([name]) => counts(name))),
    daemons: served.daemons.filter(counts),
    devices: Object.fromEntries(Object.entries(served.devices).filter(([name]) => countsHere(name))),
    drivers: served.drivers.filter(countsHere),
  };
}
