import { KubernetesError, type Kubernetes, type Query } from './kubernetes.js';
import type { KubeObject } from './kubernetesObjects.js';
import type { ApiPath } from './permissions.js';

/**
 * For kinds that the role of an earlier release does not have. A driver in the cluster cannot extend its own role, so a
 * check that insisted on them would stop all its rollouts.
 * @returns nothing if the request is forbidden, or the kind does not exist.
 */
export async function listIfAllowed<T extends KubeObject>(
  kubernetes: Kubernetes,
  path: ApiPath<'list'>,
  query?: Query,
): Promise<T[]> {
  try {
    return (await kubernetes.list<T>(path, query)) ?? [];
  } catch (error) {
    if (error instanceof KubernetesError && error.status === 403) return [];
    throw error;
  }
}
