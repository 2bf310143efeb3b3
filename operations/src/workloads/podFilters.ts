import { namespacedName, type Pod } from '../clients/kubernetesObjects.js';
import { hasEnded, isLiving, isTerminating } from '../clients/podLife.js';
import type { Settings } from '../runtime/contract/contract.js';
import { isStatic, podController } from './objects.js';

export type PodSettings = Pick<Settings, 'evictUnmanagedPods'>;

/** What a drain does with a pod. `leave`: it stays until the machine is deleted. `refuse`: it must not be evicted. */
type PodVerdict = 'evict' | 'leave' | 'refuse';

const UNMANAGED = 'no controller would recreate it; set rollout.evictUnmanagedPods: true to evict it anyway';

/** The rules of `kubectl drain`. */
export function judgePod(pod: Pod, settings: PodSettings): PodVerdict {
  // Static pods cannot be evicted: the API server only has their mirror pods.
  if (isStatic(pod)) return 'leave';
  // The DaemonSet controller ignores a cordon and would recreate the pod at once.
  if (podController(pod)?.kind === 'DaemonSet') return 'leave';
  // It has ended, and only a finalizer keeps it.
  if (hasEnded(pod) && isTerminating(pod) && (pod.metadata.finalizers ?? []).length > 0) return 'leave';
  if (!isLiving(pod)) return 'evict';
  return podController(pod) || settings.evictUnmanagedPods ? 'evict' : 'refuse';
}

export interface SortedPods {
  evict: Pod[];
  leave: Pod[];
  /** One line for each pod, with the reason. */
  refused: string[];
}

export function sortPods(pods: Pod[], settings: PodSettings): SortedPods {
  const of = (verdict: PodVerdict): Pod[] => pods.filter((pod) => judgePod(pod, settings) === verdict);
  const refused = of('refuse').map((pod) => `${namespacedName(pod)}: ${UNMANAGED}`);
  return { evict: of('evict'), leave: of('leave'), refused };
}
