import type { KubeObject, Pod } from '../../clients/kubernetesObjects.js';
import { hasEnded } from '../../clients/podLife.js';
import type { ClusterView } from '../../cluster/view.js';
import { isSelected, untolerated } from '../../scheduler/nodeFilters.js';
import { type NodesAndPods, podController, workloadOf } from '../../workloads/objects.js';

type Workload = KubeObject<{ replicas?: number; template?: Pod; jobTemplate?: { spec?: { template?: Pod } } }>;

const WORKLOADS = {
  Deployment: '/apis/apps/v1/deployments',
  StatefulSet: '/apis/apps/v1/statefulsets',
  Rollout: '/apis/argoproj.io/v1alpha1/rollouts',
  CronJob: '/apis/batch/v1/cronjobs',
  Job: '/apis/batch/v1/jobs',
} as const;

/**
 * A pod from the template of each workload that has none now, and of each CronJob: its earlier runs may have been on other
 * nodes. @throws when the API does not answer.
 */
export async function readIdlePods(view: ClusterView, { pods }: NodesAndPods): Promise<Pod[]> {
  const present = new Set(pods.filter((pod) => !hasEnded(pod) || podController(pod)?.kind === 'Job').map(workloadOf));
  const found = Object.entries(WORKLOADS).map(async ([kind, path]) => {
    const all = await view.list<Workload>(path);
    return all.flatMap((workload) => {
      const pod = podOf(kind, workload);
      return pod && (kind === 'CronJob' || !present.has(workloadOf(pod))) ? [pod] : [];
    });
  });
  return (await Promise.all(found)).flat();
}

function podOf(kind: string, { metadata: { name, namespace = 'default', labels }, spec }: Workload): Pod | undefined {
  const template = spec?.jobTemplate?.spec?.template ?? spec?.template;
  if (!template) return undefined;
  const ownerReferences = [{ kind, name, controller: true }];
  return {
    ...template,
    metadata: { name, namespace, ownerReferences, labels: { ...labels, ...template.metadata?.labels } },
  };
}

/**
 * Pods without a node whose predecessors may have written to the disks of this one. Kubernetes records that only as long as
 * a pod exists. @param idle see `readIdlePods`
 */
export function possibleWriters(name: string, { nodes, pods }: NodesAndPods, idle: readonly Pod[]): Pod[] {
  const unplaced = [...pods.filter((pod) => pod.spec?.nodeName === undefined && !hasEnded(pod)), ...idle];
  const node = nodes.find(({ metadata }) => metadata.name === name);
  // Kubernetes' own taints, as of a drained node, are temporary.
  const taints = (node?.spec?.taints ?? []).filter(({ key }) => !key.startsWith('node.kubernetes.io/'));
  return unplaced.filter((pod) => {
    if (pod.spec?.nodeName !== undefined) return pod.spec.nodeName === name;
    return !node || (isSelected(pod, node) && !untolerated(pod, { ...node, spec: { taints } }));
  });
}
