import type { Kubernetes } from '../clients/kubernetes.js';
import type { Pod } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import { named } from '../runtime/words.js';
import { readControllers } from './controllers.js';
import { podController } from './objects.js';
import { byWorkload, isReplica } from './replicas.js';

/** Whether a controller keeps such a pod running. A task ends. */
export function isKeptRunning(pod: Pod): boolean {
  return isReplica(pod) || podController(pod)?.kind === 'DaemonSet';
}

/** The workloads that have pods or should have some, but no Ready one. @param wanted the names of those that should. */
export function withoutReadyPod(pods: readonly Pod[], wanted: readonly string[] = []): string[] {
  const living = byWorkload(pods.filter((pod) => isLiving(pod) && isKeptRunning(pod)));
  return [...new Set([...living.keys(), ...wanted])].filter((name) => !living.get(name)?.some(isServing));
}

/** A sentence that names those workloads. Undefined if there are none. */
export async function readUnreadyText(kubernetes: Kubernetes): Promise<string | undefined> {
  const [pods = [], { sets }] = await Promise.all([
    kubernetes.list<Pod>('/api/v1/pods'),
    readControllers(kubernetes, []),
  ]);
  const wanted = [...sets]
    .filter(([, { spec, status }]) => spec?.replicas !== 0 && !status?.availableReplicas)
    .map(([name]) => name);
  const names = withoutReadyPod(pods, wanted);
  return names.length === 0 ? undefined : unreadyText(names);
}

export function unreadyText(names: string[]): string {
  return `${named(names, Infinity)} ${names.length === 1 ? 'has' : 'have'} no Ready pod`;
}
