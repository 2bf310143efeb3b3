import type { V1PodTemplateSpec } from '@kubernetes/client-node';
import type { Kubernetes } from '../clients/kubernetes.js';
import { namespacedName, type KubeObject } from '../clients/kubernetesObjects.js';
import { type Database, DATABASES } from './cloudNativePg.js';

export type Controller = KubeObject<
  { replicas?: number; template?: V1PodTemplateSpec; podManagementPolicy?: string },
  { availableReplicas?: number }
>;

/** The objects that set how many pods a workload should have, by the name of the workload. */
export interface Controllers {
  sets: Map<string, Controller>;
  databases: Map<string, Database>;
}

/** @param workloads those whose number of pods matters: custom kinds are read only if one is among them. */
export async function readControllers(kubernetes: Kubernetes, workloads: readonly string[]): Promise<Controllers> {
  const has = (kind: string): boolean => workloads.some((name) => name.startsWith(`${kind} `));
  const [deployments = [], statefulSets = [], rollouts = [], databases = []] = await Promise.all([
    kubernetes.list<Controller>('/apis/apps/v1/deployments'),
    kubernetes.list<Controller>('/apis/apps/v1/statefulsets'),
    has('Rollout') ? kubernetes.list<Controller>('/apis/argoproj.io/v1alpha1/rollouts') : [],
    has('Cluster') ? kubernetes.list<Database>(DATABASES) : [],
  ]);
  return {
    sets: new Map([
      ...named('Deployment', deployments),
      ...named('StatefulSet', statefulSets),
      ...named('Rollout', rollouts),
    ]),
    databases: new Map(named('Cluster', databases)),
  };
}

function named<T extends KubeObject>(kind: string, objects: T[]): [string, T][] {
  return objects
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((object) => [`${kind} ${namespacedName(object)}`, object]);
}
