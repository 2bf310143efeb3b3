import { holds, namespacedName, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { cordonedByUs } from '../cluster/nodes.js';
import { isNetworkPlugin } from './networkPlugins.js';
import { subjectOf, subjectOn } from '../workloads/accepted.js';
import { workloadOf } from '../workloads/objects.js';

const OF_CONTROL_PLANE = /^kube-system\/(kube-apiserver|kube-controller-manager|kube-scheduler)-/;

/** A pod of the pod network or of the control plane. A changed node cannot return without them, so their failure is no old noise. */
export function isEssential(pod: Pod): boolean {
  const isProxy = pod.metadata.namespace === 'kube-system' && pod.metadata.labels?.['k8s-app'] === 'kube-proxy';
  return isProxy || isNetworkPlugin(pod) || componentName(pod) !== undefined;
}

/** The pods of any other node fail with that node, which has its own finding. */
export function runsOnServingNode({ spec }: Pod, nodes: readonly Node[]): boolean {
  const node = nodes.find(({ metadata }) => metadata.name === spec?.nodeName);
  return node !== undefined && holds(node, 'Ready') && !cordonedByUs(node);
}

/** Its name in `rollout.acceptMissing`. */
export function subjectOfSystemPod(pod: Pod): string {
  const workload = workloadOf(pod);
  if (!workload.startsWith('Node ')) return subjectOf(workload);
  const node = pod.spec?.nodeName ?? '';
  return subjectOn(node, pod.metadata.name.replace(new RegExp(`-${RegExp.escape(node)}$`), ''));
}

function componentName(pod: Pod): string | undefined {
  return workloadOf(pod).startsWith('Node ') ? OF_CONTROL_PLANE.exec(namespacedName(pod))?.[1] : undefined;
}
