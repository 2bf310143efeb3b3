import {
  type ContainerStatus,
  type Event,
  holds,
  namespacedName,
  type Node,
  type Pod,
} from '../../clients/kubernetesObjects.js';
import { isLiving } from '../../clients/podLife.js';
import { lastSeen, referenceTo } from '../../cluster/timeoutReasons.js';
import { isUnreachable } from '../../cluster/unreachableNodes.js';
import { isStatic } from '../../workloads/objects.js';
import { notReadyFor, STARTS_WITHIN } from '../../workloads/podState.js';
import { describeContainer, failingContainers, hasRun } from './containers.js';
import { isTalosContainer, type LogEnd } from './machine.js';
import type { RawSign } from './sign.js';

/* What Kubernetes reports about a node and its pods. Pure. */

/** Their messages have the output of a container's probe or hook. */
const QUOTES_CONTAINER = /^(Unhealthy|ProbeWarning|Failed(PostStart|PreStop)Hook)$/;
/** The state of the container says more. A kubelet that starts has not measured its disk yet. */
const SAYS_NOTHING = ['BackOff', 'InvalidDiskCapacity'];
/** Milliseconds for which an event counts. The kubelet reports a lasting failure every few minutes. */
const EVENT_COUNTS_FOR = 15 * 60_000;

/** The pods that a node needs. The pod network may have any namespace. */
function isSystemPod({ metadata, spec }: Pod): boolean {
  const isOnEachNode = metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet') === true;
  const isCritical = spec?.priorityClassName?.startsWith('system-') === true;
  return metadata.namespace === 'kube-system' || isCritical || (isOnEachNode && spec?.hostNetwork === true);
}

/** What a kubelet that does not respond has last said about its pods is outdated. */
export function podsOn(node: Node | undefined, pods: Pod[]): Pod[] {
  return !node || isUnreachable(node) ? [] : livingOn(node.metadata.name, pods);
}

function livingOn(name: string, pods: Pod[]): Pod[] {
  return pods.filter((pod) => pod.spec?.nodeName === name && isLiving(pod));
}

export function podSigns(pods: Pod[], now: number): RawSign[] {
  return pods.filter(isSystemPod).flatMap((pod): RawSign[] => {
    const name = namespacedName(pod);
    const failing = failingContainers(pod.status, now).map((container): RawSign => {
      const note =
        hasRun(container) && !isTalosOwn(pod, container) ? `Its log: ${logCommand(pod, container)}` : undefined;
      return { source: 'pod', rank: 'program', ...describeContainer(name, container), note };
    });
    const waited = holds(pod, 'Ready') ? 0 : notReadyFor(pod, now);
    if (failing.length > 0 || waited < STARTS_WITHIN) return failing;
    return [{ source: 'pod', rank: 'state', at: now - waited, text: `${name} is not Ready.` }];
  });
}

/** The failing containers whose logs are never read, because they may have passwords. */
export function unreadLogs(node: string, pods: Pod[], now: number): LogEnd[] {
  return livingOn(node, pods).flatMap((pod) =>
    failingContainers(pod.status, now)
      .filter((container) => hasRun(container) && !isTalosOwn(pod, container))
      .map((container) => ({
        source: `${namespacedName(pod)}:${container.name}`,
        lines: [],
        command: logCommand(pod, container),
      })),
  );
}

/** A static pod that a patch has added is an application, too. */
export function isTalosOwn(pod: Pod, { name }: ContainerStatus): boolean {
  return isStatic(pod) && namespacedName(pod) === `kube-system/${name}-${pod.spec?.nodeName}` && isTalosContainer(name);
}

function logCommand({ metadata: { namespace, name } }: Pod, container: ContainerStatus): string {
  const previous = container.lastState?.terminated && !container.state?.terminated ? ' --previous' : '';
  return `kubectl logs -n ${namespace} ${name} -c ${container.name}${previous}`;
}

/** Programs may add any condition, and need not follow the rule that True is bad. So only those of the kubelet and its kind count. */
export function conditionSigns(node: Node | undefined): RawSign[] {
  const isBad = (type: string, status: string): boolean =>
    type === 'Ready'
      ? status !== 'True'
      : status === 'True' && /Pressure|Unavailable|Problem|Deadlock|Readonly/.test(type);
  return (node?.status?.conditions ?? [])
    .filter(({ type, status }) => isBad(type, status))
    .map(({ type, status, message, lastTransitionTime = '' }) => ({
      source: 'Node',
      rank: 'state',
      at: Date.parse(lastTransitionTime),
      text: [`${type} is ${status}`, message].filter(Boolean).join(': '),
    }));
}

/** The newest warning for each reason: about the node, and about those of its pods that are not Ready. */
export function eventSigns(name: string, pods: Pod[], events: Event[], now: number): RawSign[] {
  const waiting = pods.filter((pod) => !holds(pod, 'Ready')).map(referenceTo);
  // A StatefulSet gives its next pod the same name.
  const isOfWaitingPod = ({ involvedObject: about }: Event): boolean =>
    about?.kind === 'Pod' &&
    waiting.some(
      (pod) => pod.namespace === about.namespace && pod.name === about.name && (about.uid ?? pod.uid) === pod.uid,
    );
  const podOf = ({ involvedObject: about }: Event): string => `${about?.namespace}/${about?.name}`;
  const isOfNode = ({ involvedObject: about }: Event): boolean => about?.kind === 'Node' && about.name === name;
  const own = events
    .filter((event) => isOfNode(event) || isOfWaitingPod(event))
    .filter(({ reason = '' }) => !QUOTES_CONTAINER.test(reason) && !SAYS_NOTHING.includes(reason))
    .filter((event) => now - lastSeen(event) <= EVENT_COUNTS_FOR)
    .toSorted((a, b) => lastSeen(b) - lastSeen(a));
  return [...Map.groupBy(own, ({ reason }) => reason).values()].map((same) => {
    const event = same[0]!;
    const text = `${event.reason}${isOfNode(event) ? '' : ` for ${podOf(event)}`}: ${event.message ?? ''}`;
    // Every boot has that warning.
    const rank = event.reason === 'Rebooted' ? 'symptom' : isOfNode(event) ? 'service' : 'state';
    return { source: 'event', rank, at: lastSeen(event), text };
  });
}
