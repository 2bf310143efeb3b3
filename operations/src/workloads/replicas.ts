import type { VolumeClaim, Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import { lookupBy } from '../runtime/lookup.js';
import { namespaceOf, podsByNode, withName } from '../scheduler/scene.js';
import { podController, workloadOf } from './objects.js';

/** Looks pods up by the names of their workloads. */
export const podsOfWorkloads = lookupBy<Pod>((pod) => [workloadOf(pod)]);

/** Pods by the name of their workload, such as `Deployment media/plex`. */
export function byWorkload(pods: readonly Pod[]): Map<string, Pod[]> {
  return Map.groupBy(pods, workloadOf);
}

/** The pods on the node, and the other pods of their workloads. */
export function withSiblings(node: string, pods: readonly Pod[]): Pod[] {
  return podsOfWorkloads(pods, podsByNode(pods, [node]).map(workloadOf));
}

/** Whether a controller keeps such a pod running on some node. A task ends, and a daemon belongs to its node. */
export function isReplica(pod: Pod): boolean {
  const kind = podController(pod)?.kind;
  if (kind === undefined || ['Job', 'DaemonSet', 'Node'].includes(kind)) return false;
  return (pod.spec?.restartPolicy ?? 'Always') === 'Always';
}

export function isDns(pod: Pod): boolean {
  return namespaceOf(pod) === 'kube-system' && pod.metadata.labels?.['k8s-app'] === 'kube-dns';
}

/** The scheduler's reason, if it has found no node for the pod. */
export function whyUnscheduled({ status }: Pod): string | undefined {
  const found = status?.conditions?.find(({ type, status: is }) => type === 'PodScheduled' && is === 'False');
  return found && (found.message ?? found.reason ?? 'not scheduled');
}

/** The pod's claims that have a volume. */
export function boundClaims(pod: Pod, claims: readonly VolumeClaim[]): VolumeClaim[] {
  const names = (pod.spec?.volumes ?? []).map(({ name, ephemeral, persistentVolumeClaim }) =>
    ephemeral ? `${pod.metadata.name}-${name}` : persistentVolumeClaim?.claimName,
  );
  return [...new Set(names)]
    .flatMap((name = '') => withName(claims, `${namespaceOf(pod)}/${name}`))
    .filter(({ spec }) => spec?.volumeName);
}

/** Identifies a pod, also if its successor has the same name. */
export function podId(pod: Pod): string {
  return pod.metadata.uid ?? `${namespaceOf(pod)}/${pod.metadata.name}`;
}

/** With fewer members, a StatefulSet has no majority without any one of them. */
export const FEWEST_MEMBERS = 3;

/** The living pods of each StatefulSet. Kubernetes does not know whether they need a quorum, so we assume it. */
export function membersOf(pods: readonly Pod[]): Map<string, Pod[]> {
  return byWorkload(pods.filter((pod) => isLiving(pod) && podController(pod)?.kind === 'StatefulSet'));
}
