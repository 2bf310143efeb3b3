import { fullName, type Pod } from '../clients/kubernetesObjects.js';
import { hasEnded, isLiving, isTerminating } from '../clients/podLife.js';
import type { Settings } from '../runtime/contract.js';

export type PodSettings = Pick<Settings, 'deleteEmptyDirData' | 'evictUnmanagedPods'>;

/** What a drain does with a pod. */
export type PodVerdict =
  | { kind: 'evict' }
  /** Stays until the machine is deleted; `why` is for the operator. */
  | { kind: 'leave'; why: string }
  /** Must not be evicted; `why` names the setting that would allow it. */
  | { kind: 'refuse'; why: string };

type Filter = (pod: Pod, settings: PodSettings) => PodVerdict | undefined;

/** The rules of `kubectl drain`. The first filter with a verdict decides. */
const FILTERS: Filter[] = [mirrorPod, daemonSetPod, leftover, unmanagedPod, emptyDirPod];

export function judgePod(pod: Pod, settings: PodSettings): PodVerdict {
  for (const filter of FILTERS) {
    const verdict = filter(pod, settings);
    if (verdict) return verdict;
  }
  return { kind: 'evict' };
}

export interface SortedPods {
  evict: Pod[];
  leave: Pod[];
  /** One line for each pod, with the reason. */
  refused: string[];
}

export function sortPods(pods: Pod[], settings: PodSettings): SortedPods {
  const judged = pods.map((pod) => ({ pod, verdict: judgePod(pod, settings) }));
  const of = (kind: PodVerdict['kind']): Pod[] =>
    judged.filter(({ verdict }) => verdict.kind === kind).map(({ pod }) => pod);
  const refused = judged.flatMap(({ pod, verdict }) =>
    verdict.kind === 'refuse' ? [`${fullName(pod)}: ${verdict.why}`] : [],
  );
  return { evict: of('evict'), leave: of('leave'), refused };
}

/** Static pods cannot be evicted: the API server only has their mirror pods. */
function mirrorPod(pod: Pod): PodVerdict | undefined {
  const mirror = pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined;
  return mirror ? { kind: 'leave', why: 'static pod' } : undefined;
}

/** The DaemonSet controller ignores a cordon and would recreate the pod at once. */
function daemonSetPod(pod: Pod): PodVerdict | undefined {
  return controllerOf(pod)?.kind === 'DaemonSet' ? { kind: 'leave', why: 'DaemonSet' } : undefined;
}

function leftover(pod: Pod): PodVerdict | undefined {
  if (isLiving(pod)) return undefined;
  const isOnlyRecord = hasEnded(pod) && isTerminating(pod) && (pod.metadata.finalizers ?? []).length > 0;
  return isOnlyRecord ? { kind: 'leave', why: 'it has ended, and only a finalizer keeps it' } : { kind: 'evict' };
}

function unmanagedPod(pod: Pod, settings: PodSettings): PodVerdict | undefined {
  if (controllerOf(pod) || settings.evictUnmanagedPods) return undefined;
  return {
    kind: 'refuse',
    why: 'no controller would recreate it; set rollout.evictUnmanagedPods: true to evict it anyway',
  };
}

function emptyDirPod(pod: Pod, settings: PodSettings): PodVerdict | undefined {
  if (settings.deleteEmptyDirData || !pod.spec?.volumes?.some((volume) => volume.emptyDir !== undefined))
    return undefined;
  return {
    kind: 'refuse',
    why: 'the data in its emptyDir volume would be lost; set rollout.deleteEmptyDirData: true to accept that',
  };
}

function controllerOf(pod: Pod): { kind: string; name: string } | undefined {
  return pod.metadata.ownerReferences?.find((owner) => owner.controller === true);
}
