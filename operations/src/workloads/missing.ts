import { symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import { namespacedName, type CsiNode, type Node, type Pod, type Volume } from '../clients/kubernetesObjects.js';
import { isLiving, isServing, isTerminating } from '../clients/podLife.js';
import { subjectOf, subjectOn } from './accepted.js';
import { wantedInstances } from './cloudNativePg.js';
import { readControllers, type Controllers } from './controllers.js';
import { lackedNetworks } from './networks.js';
import { readWantedPods } from './operators.js';
import { hasJustCrashed, whyPodIsNotReady } from './podState.js';
import { byWorkload } from './replicas.js';
import { claimableOn, readSlices, type ResourceSlice } from './resourceSlices.js';
import { devicesOf, driversOf, isUsed, type ServedByNode } from './served.js';
import { referenceTo } from '../cluster/timeoutReasons.js';
import type { ClusterView } from '../cluster/view.js';

/** What shows whether the things that a node served are back. */
export interface ServingObjects {
  nodes: Node[];
  pods: Pod[];
  csiNodes: CsiNode[];
  volumes: Volume[];
  controllers: Controllers;
  /** See `readWantedPods`. Absent: not read. */
  wantedByOperators?: Map<string, number>;
  /** Absent: not needed, or not known. */
  slices?: ResourceSlice[] | undefined;
}

export async function readServing(view: ClusterView, records: readonly ServedByNode[]): Promise<ServingObjects> {
  const { kubernetes } = view.session;
  const workloads = records.flatMap((served) => Object.keys(served.workloads));
  const [nodes, pods, csiNodes, volumes, controllers] = await Promise.all([
    view.nodes(),
    view.pods(),
    view.list<CsiNode>('/apis/storage.k8s.io/v1/csinodes'),
    view.volumes(),
    readControllers(view, workloads),
  ]);
  const owners = Object.fromEntries(records.flatMap((served) => Object.entries(served.owners ?? {})));
  const [wantedByOperators, slices] = await Promise.all([
    readWantedPods(kubernetes, owners),
    slicesFor(kubernetes, records),
  ]);
  return { nodes, pods, csiNodes, volumes, controllers, wantedByOperators, slices };
}

/** Asks only if one of the nodes offered devices through resource claims. */
export async function slicesFor(
  kubernetes: Kubernetes,
  records: readonly ServedByNode[],
): Promise<ServingObjects['slices']> {
  return records.some(({ claimable }) => claimable) ? readSlices(kubernetes) : undefined;
}

/** What the nodes served, is still wanted, and is not back. Devices and drivers come first: pods may wait for them. */
export function missingOf(records: readonly ServedByNode[], cluster: ServingObjects, now: number): Finding[] {
  const living = byWorkload(cluster.pods.filter(isLiving));
  // A DaemonSet leaves no ended pods behind: one that has failed waits for its next attempt.
  const daemons = byWorkload(cluster.pods.filter((pod) => !isTerminating(pod)));
  const all = records.flatMap((served) => {
    const node = cluster.nodes.find(({ metadata }) => metadata.name === served.node);
    return [
      ...(node ? [...missingDevices(served, node, cluster), ...missingDrivers(served, cluster)] : []),
      ...(node ? missingClaimable(served, cluster) : []),
      ...(node ? served.daemons : []).flatMap((name) => missingDaemon(name, served.node, daemons.get(name) ?? [], now)),
      ...Object.entries(served.workloads).flatMap(([name, before]) =>
        missingPods(name, before, living.get(name) ?? [], cluster, now),
      ),
      ...(served.networked ?? []).flatMap((name) => missingNetworks(name, served, living.get(name) ?? [])),
    ];
  });
  return [...new Map(all.map((missing) => [missing.object, missing])).values()];
}

function missingPods(name: string, before: number, pods: Pod[], cluster: ServingObjects, now: number): Finding[] {
  const { wanted, ready } = countPods(name, pods, cluster, now);
  const expected = Math.min(before, wanted);
  if (ready >= expected) return [];
  const late = pods.find((pod) => !isBack(pod, now));
  const why = late ? whyLate(late) : 'its controller has not replaced the others';
  const count = expected === 1 && pods.length > 1 ? 'no Ready pod' : `${ready} of ${expected} pods Ready`;
  const text = `${name} has ${count} (${why})`;
  const details = {
    ...(late && { pod: referenceTo(late) }),
    ...(pods.length < expected && { controller: controllerOf(name, cluster.controllers) }),
  };
  return [symptom(text, { object: name, acceptedAs: subjectOf(name), ...details })];
}

function controllerOf(workload: string, { sets }: Controllers): NonNullable<Finding['controller']> {
  const [kind = '', namespace = '', name = ''] = workload.split(/[ /]/);
  const { conditions = [] } = sets.get(workload)?.status ?? {};
  const failure = conditions.find(({ type, status }) => type === 'ReplicaFailure' && status === 'True');
  return {
    kind,
    namespace,
    name,
    ...(failure && { failure: `${failure.reason ?? failure.type}: ${failure.message ?? ''}` }),
  };
}

/** For a deleted workload, the pods that exist are the pods that are wanted. */
function countPods(
  name: string,
  pods: Pod[],
  { controllers: { sets, databases }, wantedByOperators }: ServingObjects,
  now: number,
): { wanted: number; ready: number } {
  const ready = pods.filter((pod) => isBack(pod, now)).length;
  const set = sets.get(name);
  if (set) return { wanted: set.spec?.replicas ?? 1, ready };
  const database = databases.get(name);
  if (!database) return { wanted: wantedByOperators?.get(name) ?? pods.length, ready };
  // The operator's count is out of date while its own pod moves: it holds only if each instance has a Ready pod.
  const { readyInstances = 0, instanceNames = [] } = database.status ?? {};
  const isComplete = ready >= Math.max(instanceNames.length, pods.length);
  return { wanted: wantedInstances(database), ready: isComplete ? readyInstances : Math.min(ready, readyInstances) };
}

/** Its pod is not evicted. So if there is none, the DaemonSet was deleted or no longer selects the node. */
function missingDaemon(name: string, node: string, pods: Pod[], now: number): Finding[] {
  const here = pods.filter((pod) => nodeOfDaemon(pod) === node);
  const [first] = here;
  if (!first || here.some((pod) => isBack(pod, now))) return [];
  return [
    symptom(`${name} is not back (${whyLate(first)})`, {
      object: `${name} ${node}`,
      acceptedAs: subjectOf(name),
      node,
      pod: referenceTo(first),
    }),
  ];
}

/** Until the scheduler has found room for it, only its affinity names its node. */
export function nodeOfDaemon({ spec }: Pod): string | undefined {
  const [term] = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  return spec?.nodeName ?? term?.matchFields?.[0]?.values?.[0];
}

function missingDevices({ node: name, devices }: ServedByNode, node: Node, { pods }: ServingObjects): Finding[] {
  const offered = devicesOf(node);
  return Object.entries(devices).flatMap(([device, { count, used }]) => {
    const found = offered[device] ?? 0;
    // A kubelet reports a lost device as 0. If its entry is gone together with its users, it was removed on purpose.
    const isRetired = used && node.status?.allocatable?.[device] === undefined && !isUsed(device, pods);
    return found >= count || isRetired ? [] : ofNode(name, device, `${name} offers ${found} of ${count} ${device}`);
  });
}

function missingClaimable({ node, claimable = {} }: ServedByNode, { slices }: ServingObjects): Finding[] {
  if (!slices) return [];
  const offered = claimableOn(node, slices);
  return Object.entries(claimable).flatMap(([driver, count]) => {
    const found = offered[driver] ?? 0;
    return found >= count ? [] : ofNode(node, driver, `${node} offers ${found} of ${count} devices of ${driver}`);
  });
}

function missingNetworks(name: string, { node, workloads, daemons }: ServedByNode, pods: Pod[]): Finding[] {
  const counts = (pod: Pod): boolean => name in workloads || (daemons.includes(name) && nodeOfDaemon(pod) === node);
  const pod = pods.find((one) => counts(one) && isServing(one) && lackedNetworks(one).length > 0);
  if (!pod) return [];
  const lack = `${namespacedName(pod)} runs without its network ${lackedNetworks(pod).join(', ')}. Delete it once Multus works on ${pod.spec?.nodeName}`;
  return [
    symptom(`the pod ${lack}`, {
      message: `The pod ${lack}.`,
      object: `${name} networks`,
      acceptedAs: subjectOf(name),
    }),
  ];
}

function missingDrivers({ node, drivers }: ServedByNode, { csiNodes, volumes }: ServingObjects): Finding[] {
  const present = csiNodes.filter(({ metadata }) => metadata.name === node).flatMap(driversOf);
  const installed = new Set([...csiNodes.flatMap(driversOf), ...volumes.map(({ spec }) => spec?.csi?.driver)]);
  return drivers
    .filter((driver) => !present.includes(driver) && installed.has(driver))
    .map((driver) => ofNode(node, driver, `CSI driver ${driver} is not registered on ${node}`));
}

function ofNode(node: string, name: string, text: string): Finding {
  const subject = subjectOn(node, name);
  return symptom(text, { object: subject, acceptedAs: subject, node });
}

function isBack(pod: Pod, now: number): boolean {
  return isServing(pod) && !hasJustCrashed(pod, now);
}

function whyLate(pod: Pod): string {
  return isServing(pod) ? `${pod.metadata.name} has just crashed` : whyPodIsNotReady(pod);
}
