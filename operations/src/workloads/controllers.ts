import type { V1PodTemplateSpec } from '@kubernetes/client-node';
import { type Condition, namespacedName, type KubeObject } from '../clients/kubernetesObjects.js';
import type { ApiPath } from '../clients/permissions.js';
import { type Database, DATABASES } from './cloudNativePg.js';

export type Controller = KubeObject<
  { replicas?: number; template?: V1PodTemplateSpec; podManagementPolicy?: string },
  { availableReplicas?: number; conditions?: Condition[] }
>;

/** The objects that set how many pods a workload should have, by the name of the workload. */
export interface Controllers {
  sets: Map<string, Controller>;
  databases: Map<string, Database>;
}

/** A view, or the client itself. */
interface Lister {
  list: <T extends KubeObject>(path: ApiPath<'list'>) => Promise<T[] | undefined>;
}

/** @param workloads those whose number of pods matters: custom kinds are read only if one is among them. */
export async function readControllers(cluster: Lister, workloads: readonly string[]): Promise<Controllers> {
  const has = (kind: string): boolean => workloads.some((name) => name.startsWith(`${kind} `));
  const [deployments = [], statefulSets = [], rollouts = [], databases = []] = await Promise.all([
    cluster.list<Controller>('/apis/apps/v1/deployments'),
    cluster.list<Controller>('/apis/apps/v1/statefulsets'),
    has('Rollout') ? cluster.list<Controller>('/apis/argoproj.io/v1alpha1/rollouts') : [],
    has('Cluster') ? cluster.list<Database>(DATABASES) : [],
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
