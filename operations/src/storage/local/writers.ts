import type { Kubernetes } from '../../clients/kubernetes.js';
import type { KubeObject, Pod } from '../../clients/kubernetesObjects.js';
import { hasEnded } from '../../clients/podLife.js';
import { isSelected, untolerated } from '../../scheduler/nodeFilters.js';
import { type ClusterObjects, ownerOf, workloadOf } from '../../workloads/objects.js';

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
export async function readIdlePods(kubernetes: Kubernetes, { pods }: ClusterObjects): Promise<Pod[]> {
  const present = new Set(pods.filter((pod) => !hasEnded(pod) || ownerOf(pod)?.kind === 'Job').map(workloadOf));
  const found = Object.entries(WORKLOADS).map(async ([kind, path]) => {
    const all = (await kubernetes.list<Workload>(path)) ?? [];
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

/** Finds the nodes on whose disks pods have written. Kubernetes records that only as long as the pod exists. */
export class Writers {
  private readonly unplaced: Pod[];

  /** @param idle see `readIdlePods` */
  constructor(
    private readonly cluster: ClusterObjects,
    idle: readonly Pod[],
  ) {
    this.unplaced = [...cluster.pods.filter((pod) => pod.spec?.nodeName === undefined && !hasEnded(pod)), ...idle];
  }

  /** Pods that run on the node, or have ended there. */
  seenOn(node: string): Pod[] {
    return this.cluster.pods.filter(({ spec }) => spec?.nodeName === node);
  }

  /** Pods without a node whose predecessors may have run on this one. */
  possibleOn(name: string): Pod[] {
    const node = this.cluster.nodes.find(({ metadata }) => metadata.name === name);
    // Kubernetes' own taints, as of a drained node, are temporary.
    const taints = (node?.spec?.taints ?? []).filter(({ key }) => !key.startsWith('node.kubernetes.io/'));
    return this.unplaced.filter((pod) => {
      if (pod.spec?.nodeName !== undefined) return pod.spec.nodeName === name;
      return !node || (isSelected(pod, node) && !untolerated(pod, { ...node, spec: { taints } }));
    });
  }
}
