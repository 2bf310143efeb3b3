import { isDeclaredOff, isUnreachable, STOP_ITS_VM, stopItsMachine } from '../../../cluster/unreachableNodes.js';
import { namespacedName, type Pod } from '../../../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../../../clients/podLife.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { listed } from '../../../runtime/errors.js';
import { isAcceptedMissing, subjectOf } from '../../../workloads/accepted.js';
import { isOnItsWay, lastReplicasOn } from '../../../workloads/lastReplicas.js';
import { notReadyFor, STARTS_WITHIN, whyPodIsNotReady } from '../../../workloads/podState.js';
import { FEWEST_MEMBERS, membersOf, boundClaims, byWorkload, podsOfWorkloads } from '../../../workloads/replicas.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../../runtime/findings/finding.js';
import { deleteCommand, type Drain } from './pods.js';
import { namespaceOf, podsByNode, withName } from '../../../scheduler/scene.js';
import type { KubernetesState } from '../../snapshot.js';
import { howToAccept, remedyText } from '../../../runtime/findings/remedy.js';
import { ended, named, capitalized } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { aboutNode } from '../../../runtime/findings/subject.js';

const { blocker, warning } = findingsAbout('pod');

/** Milliseconds after its grace period in which a finalizer, or the kubelet, should have let a pod go. */
const FINALIZED_WITHIN = 5_000;
const STOPPED_WITHIN = 60_000;
const DETACHED_WITHIN = 5 * 60_000;
/** A younger VolumeAttachment may belong to a pod that was created after the pods were read. */
const READ_WITHIN = 5_000;

/** What a drain waits for, except budgets, and that would not happen. */
export function drainWaitFindings(
  drain: Drain,
  state: KubernetesState,
  settings: Settings,
  { now, vmRuns, metal }: { now: number; vmRuns: boolean; metal?: true | undefined },
): Finding[] {
  const { node, evict, terminating, emptied } = drain;
  const found = emptied.node(node);
  const leftovers = leftoverAttachments(node, state, now);
  if (found && isUnreachable(found)) {
    const mayRun = metal ? !isDeclaredOff(found) : vmRuns;
    return [
      ...(mayRun && evict.length + terminating.length > 0 ? [unreachableKubelet(node, metal)] : []),
      ...leftovers,
    ];
  }
  return [
    ...terminating.flatMap((pod) => stuckPod(node, pod, settings, now)),
    ...returningWithVolume(drain, state),
    ...lastReplicas(node, state, settings, now),
    ...lostMajorities(drain, state),
    ...stuckVolumes(node, state, now),
    ...leftovers,
  ];
}

function unreachableKubelet(node: string, metal = false): Finding {
  return blocker('kubelet-silent', {
    topic: 'node',
    node,
    ...aboutNode(node),
    message: `${node} cannot be drained, because its kubelet does not report, and its ${metal ? 'machine may still be' : 'VM is still'} running. Its pods may still write to their volumes.`,
    next: person(capitalized(remedyText(metal ? stopItsMachine(node) : STOP_ITS_VM))),
  });
}

/** Its deletionTimestamp is the end of its grace period. */
function stuckPod(node: string, pod: Pod, { drainTimeout, drainAttempts }: Settings, now: number): FindingOrList {
  const { name, deletionTimestamp = '', finalizers = [] } = pod.metadata;
  const overdue = now - Date.parse(deletionTimestamp);
  const about = { node, object: `pod ${namespacedName(pod)}` };
  if (finalizers.length > 0 && overdue > FINALIZED_WITHIN)
    return blocker('pod-held-by-finalizer', {
      ...about,
      message: `The drain of ${node} would never end, because the deleted pod ${namespacedName(pod)} is held by ${finalizers.length === 1 ? 'the finalizer' : 'the finalizers'} ${named(finalizers)}.`,
      next: person(
        `Fix their operator. If it is gone: kubectl patch pod -n ${namespaceOf(pod)} ${name} --type merge -p '{"metadata":{"finalizers":null}}'`,
      ),
    });
  if (overdue > STOPPED_WITHIN)
    return blocker('pod-stuck-terminating', {
      ...about,
      message: `The drain of ${node} would never end, because the pod ${namespacedName(pod)} is still terminating. Its grace period ended at ${deletionTimestamp}.`,
      next: person(`If it no longer writes to a volume: ${deleteCommand(pod)} --force`),
    });
  if (-overdue <= drainTimeout * drainAttempts * 1000) return [];
  return warning('pod-ends-late', {
    ...about,
    message: `The drain of ${node} may time out, because the deleted pod ${namespacedName(pod)} may run until ${deletionTimestamp}.`,
    next: person('Wait for it, or raise rollout.drainTimeout.'),
  });
}

/** The drain evicts such a pod again and again: see `EvictionOrder.returned`. */
function returningWithVolume({ node, recreated, fits }: Drain, { claims }: KubernetesState): Finding[] {
  const pods = recreated.filter((pod) => fits.get(pod)?.join() === node && boundClaims(pod, claims).length > 0);
  return [...byWorkload(pods).keys()].map((object) =>
    blocker('writer-ignores-cordon', {
      topic: 'scheduling',
      node,
      object,
      message: `${object} would write to its volume while ${node} stops, because nodeName or a toleration lets its pods return despite the cordon.`,
      next: person(
        'Use a nodeSelector instead of nodeName, and do not tolerate node.kubernetes.io/unschedulable; or scale it to 0 during the rollout.',
      ),
    }),
  );
}

function lastReplicas(node: string, state: KubernetesState, settings: Settings, now: number): Finding[] {
  return lastReplicasOn(node, state).flatMap(({ workload, ready, others, required }) => {
    const awaited = others.filter((pod) => isOnItsWay(pod, node));
    const isStuck = awaited.length > 0 && awaited.every((pod) => notReadyFor(pod, now) >= STARTS_WITHIN);
    if (!required || ready.length > 1 || !isStuck || isAcceptedMissing(subjectOf(workload), settings)) return [];
    return blocker('last-ready-pod', {
      node,
      object: workload,
      message: `The drain of ${node} would not evict the last Ready pod of ${workload}, because no other one becomes Ready (${listed(awaited.map(whyPodIsNotReady))}).`,
      next: person(`Fix that pod; or accept the downtime: ${howToAccept([subjectOf(workload)])}`),
    });
  });
}

/** The drain moves members one by one, which does not help those that cannot move. */
function lostMajorities({ node, recreated, unplaceable, emptied }: Drain, { pods }: KubernetesState): Finding[] {
  return [...membersOf(recreated)].flatMap(([object, here]) => {
    const size = podsOfWorkloads(pods, [object]).filter(isLiving).length;
    const ready = here.filter(isServing);
    const bound = ready.filter((pod) => unplaceable.includes(pod));
    const staying = emptied.podsBy(podsOfWorkloads, [object]).filter(isServing).length;
    const moving = ready.length - bound.length;
    // One of those that can move may be on its way while the bound ones are down.
    const left = staying + Math.max(moving - 1, 0);
    if (size < FEWEST_MEMBERS || bound.length === 0 || left > size / 2) return [];
    return warning('workload-quorum-lost', {
      topic: 'scheduling',
      node,
      object,
      message: `${object} may lose its quorum until ${node} is back. Only ${left} of its ${size} pods may stay Ready, because no other node can run ${named(bound.map(namespacedName))}.`,
      next: person('If it needs a quorum, spread its pods over more nodes.'),
    });
  });
}

/** Kubernetes detaches only what a pod has used or the Node lists. It never deletes any other VolumeAttachment. */
function leftoverAttachments(node: string, state: KubernetesState, now: number): Finding[] {
  const { attachments, pods, claims, volumes, nodes } = state;
  const used = podsByNode(pods, [node])
    .flatMap((pod) => boundClaims(pod, claims))
    .map(({ spec }) => spec?.volumeName);
  const { volumesAttached, volumesInUse } = withName(nodes, node)[0]?.status ?? {};
  const known = [...(volumesAttached ?? []).map(({ name }) => name), ...(volumesInUse ?? [])];
  return attachments.flatMap(({ metadata: { name, creationTimestamp = '', deletionTimestamp }, spec }) => {
    const volume = spec?.source?.persistentVolumeName;
    if (spec?.nodeName !== node || volume === undefined || deletionTimestamp !== undefined) return [];
    if (used.includes(volume) || now - Date.parse(creationTimestamp) < READ_WITHIN) return [];
    const [found] = withName(volumes, volume);
    if (known.includes(`kubernetes.io/csi/${spec.attacher}^${found?.spec?.csi?.volumeHandle}`)) return [];
    return blocker('attachment-left-over', {
      topic: 'storage',
      node,
      object: `VolumeAttachment ${name}`,
      message: `The drain of ${node} would wait forever for the volume ${volume} to be detached. Its VolumeAttachment is a leftover: ${found ? `no pod on ${node} uses the volume` : 'the volume no longer exists'}.`,
      next: person(`Delete the leftover: kubectl delete volumeattachment ${name}`),
    });
  });
}

/** Volumes that Kubernetes already tries to detach, without success. */
function stuckVolumes(node: string, { attachments }: KubernetesState, now: number): Finding[] {
  return attachments.flatMap(({ metadata: { name, deletionTimestamp }, spec, status }) => {
    if (spec?.nodeName !== node || deletionTimestamp === undefined) return [];
    const error = status?.detachError?.message;
    if (error === undefined && now - Date.parse(deletionTimestamp) < DETACHED_WITHIN) return [];
    return blocker('attachment-stuck', {
      topic: 'storage',
      node,
      object: `VolumeAttachment ${name}`,
      message: `The drain of ${node} would never end, because Kubernetes cannot detach the volume ${spec.source?.persistentVolumeName ?? name}${error === undefined ? `. It has tried since ${deletionTimestamp}.` : `: ${ended(error)}`}`,
      next: person(
        `Fix its CSI driver. If the volume or the driver is gone: kubectl patch volumeattachment ${name} --type merge -p '{"metadata":{"finalizers":null}}'`,
      ),
    });
  });
}
