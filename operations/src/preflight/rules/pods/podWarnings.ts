import { namespacedName, type Pod } from '../../../clients/kubernetesObjects.js';
import { isServing } from '../../../clients/podLife.js';
import { isStorageDaemon } from '../../../storage/parts.js';
import { podController, workloadOf } from '../../../workloads/objects.js';
import { byWorkload, podsOfWorkloads } from '../../../workloads/replicas.js';
import { findingsAbout, type FindingDetails, type Finding } from '../../../runtime/findings/finding.js';
import type { FindingCode } from '../../../runtime/findings/findingCodes.js';
import { type Drain, whyPending } from './pods.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { warning } = findingsAbout('scheduling');

/** What the drains cost, once for each workload. @param removed the nodes that do not come back. */
export function podWarnings(drains: Drain[], removed: string[]): Finding[] {
  const evicted = drains.flatMap(({ evict }) => evict).filter((pod) => !isStorageDaemon(pod));
  const fittingNodes = new Map(drains.flatMap((drain) => [...drain.fits]));
  const workloadsWhere = (applies: (pod: Pod) => boolean): Pod[][] => [...byWorkload(evicted.filter(applies)).values()];
  const unmanaged = evicted.filter((pod) => !podController(pod));
  const drainOfDownPod = new Map(drains.flatMap((drain) => podsDownDuring(drain).map((pod) => [pod, drain] as const)));
  return mergeByObject([
    ...(unmanaged.length > 0 ? [warnOfUnmanagedPods(unmanaged)] : []),
    ...workloadsWhere((pod) => drainOfDownPod.has(pod)).map((pods) =>
      warnOfDowntime(pods, drainOfDownPod.get(pods[0]!)!, removed),
    ),
    ...workloadsWhere((pod) => fittingNodes.get(pod)?.includes(pod.spec?.nodeName ?? '') === true).map(
      warnOfIgnoredCordon,
    ),
    ...workloadsWhere((pod) => fittingNodes.has(pod) && isPlacedOtherwise(pod)).map(warnOfUnknownPlacement),
  ]);
}

/** Pods that wait for their node, and whose workload is down meanwhile. It is routine if others keep serving. */
function podsDownDuring({ unplaceable, emptied }: Drain): Pod[] {
  return unplaceable.filter((pod) => !emptied.podsBy(podsOfWorkloads, [workloadOf(pod)]).some(isServing));
}

export function workloadsDown(drain: Drain): Set<string> {
  const pods = podsDownDuring(drain).filter((pod) => !isStorageDaemon(pod));
  return new Set(pods.map(workloadOf));
}

function mergeByObject(warnings: Finding[]): Finding[] {
  const byObject = new Map<string, Finding>();
  for (const next of warnings) {
    const first = byObject.get(next.object);
    byObject.set(next.object, first ? mergeWarnings(first, next) : next);
  }
  return [...byObject.values()];
}

/** The result has the code of the first warning. */
function mergeWarnings({ effect, ...first }: Finding, second: Finding): Finding {
  const message = `${first.message} ${second.message}`;
  const ways = [first, second].flatMap(({ next }) => next?.text ?? []);
  return {
    ...first,
    found: message,
    message,
    ...(ways.length > 0 && { next: person(ways.join(' ')) }),
    ...(effect && second.effect && { effect }),
  };
}

/** Names the pods of one workload. */
function nodeAndObjectOf(pods: Pod[]): Pick<Finding, 'node' | 'object'> {
  const [node, ...others] = new Set(pods.flatMap(({ spec }) => spec?.nodeName ?? []));
  const object = pods.length === 1 ? `pod ${pods.map(namespacedName).join()}` : workloadName(pods);
  return { ...(node !== undefined && others.length === 0 && { node }), object };
}

function workloadName(pods: Pod[]): string {
  return [...byWorkload(pods).keys()].join();
}

function warningAbout(pods: Pod[], code: FindingCode, text: Partial<FindingDetails> & { message: string }): Finding {
  return warning(code, { ...nodeAndObjectOf(pods), ...text });
}

function warnOfUnmanagedPods(pods: Pod[]): Finding {
  const names = named(pods.map(namespacedName), Infinity);
  const isOne = pods.length === 1;
  return warningAbout(pods, 'unmanaged-pod-lost', {
    topic: 'pod',
    object: 'unmanaged pods',
    message: isOne
      ? `The pod ${names} has no controller, so it will not come back after the drain.`
      : `The pods ${names} have no controller, so they will not come back after the drain.`,
    next: person(`Recreate ${isOne ? 'it' : 'them'} afterwards.`),
  });
}

function warnOfDowntime(pods: Pod[], drain: Drain, removed: string[]): Finding {
  const node = nodeAndObjectOf(pods).node ?? 'its node';
  const when = removed.includes(drain.node) ? `stay down once ${node} is removed` : `be down until ${node} is back`;
  return warningAbout(pods, 'workload-down', {
    effect: 'downtime',
    workload: workloadName(pods),
    message: `${workloadName(pods)} will ${when}, because ${whyPending(pods, drain)}.`,
  });
}

function warnOfIgnoredCordon(pods: Pod[]): Finding {
  return warningAbout(pods, 'pod-ignores-cordon', {
    message: `${workloadName(pods)} may be stopped with its machine, because nodeName or a toleration lets its pods return during the drain.`,
    next: person(
      'For a clean stop, use a nodeSelector and limit its tolerations, or scale it down during the rollout.',
    ),
  });
}

function warnOfUnknownPlacement(pods: Pod[]): Finding {
  return warningAbout(pods, 'placement-unknown', {
    message: `${workloadName(pods)} may be down while its node is away. Its pods use another scheduler or resource claims, which prox-ops cannot evaluate.`,
    next: person('Check yourself whether they can run on other nodes.'),
  });
}

function isPlacedOtherwise({ spec }: Pod): boolean {
  return (
    (spec?.schedulerName ?? 'default-scheduler') !== 'default-scheduler' || (spec?.resourceClaims ?? []).length > 0
  );
}
