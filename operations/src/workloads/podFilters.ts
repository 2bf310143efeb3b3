import { namespacedName, type Pod } from '../clients/kubernetesObjects.js';
import { hasEnded, isLiving, isTerminating } from '../clients/podLife.js';
import type { Settings } from '../runtime/contract/contract.js';
import { isStatic, podController } from './objects.js';

export type PodSettings = Pick<Settings, 'evictUnmanagedPods'>;

/** What a drain does with a pod. */
export type PodVerdict =
  | { kind: 'evict' }
  /** Stays until the machine is deleted; `why` is for the operator. */
  | { kind: 'leave'; why: string }
  /** Must not be evicted; `why` names the setting that would allow it. */
  | { kind: 'refuse'; why: string };

const UNMANAGED = 'no controller would recreate it; set rollout.evictUnmanagedPods: true to evict it anyway';

/** The rules of `kubectl drain`. */
export function judgePod(pod: Pod, settings: PodSettings): PodVerdict {
  // Static pods cannot be evicted: the API server only has their mirror pods.
  if (isStatic(pod)) return { kind: 'leave', why: 'static pod' };
  // The DaemonSet controller ignores a cordon and would recreate the pod at once.
  if (podController(pod)?.kind === 'DaemonSet') return { kind: 'leave', why: 'DaemonSet' };
  if (hasEnded(pod) && isTerminating(pod) && (pod.metadata.finalizers ?? []).length > 0)
    return { kind: 'leave', why: 'it has ended, and only a finalizer keeps it' };
  if (!isLiving(pod)) return { kind: 'evict' };
  return podController(pod) || settings.evictUnmanagedPods ? { kind: 'evict' } : { kind: 'refuse', why: UNMANAGED };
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
    verdict.kind === 'refuse' ? [`${namespacedName(pod)}: ${verdict.why}`] : [],
  );
  return { evict: of('evict'), leave: of('leave'), refused };
}
