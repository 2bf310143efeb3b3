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
  return (await unlessForbidden(kubernetes.list<T>(path, query))) ?? [];
}

/** Undefined if the credentials do not allow the request. */
export function unlessForbidden<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof KubernetesError && error.status === 403) return undefined;
    throw error;
  });
}
