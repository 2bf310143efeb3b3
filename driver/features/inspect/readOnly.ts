import { parseApiPath } from '@prox-ops/operations/clients/apiPath';
import { KubernetesError, type Kubernetes, type Query } from '@prox-ops/operations/clients/kubernetes';
import type { KubeObject } from '@prox-ops/operations/clients/kubernetesObjects';
import type { ApiPath } from '@prox-ops/operations/clients/permissions';

/** What the credentials do not allow. */
export interface DeniedAccess {
  /** Kinds that the cluster has, named as for `kubectl get`. */
  kinds: Set<string>;
  dryRuns: boolean;
}

/**
 * A client that cannot store anything. A kind that it may not read looks as if it did not exist, and is noted in
 * `refused`, so that one run can name all that is missing.
 */
export function readOnly(client: Kubernetes, refused: DeniedAccess): Kubernetes {
  const never = (path: string): Promise<never> => Promise.reject(new Error(`inspect must not write to ${path}`));
  const noting =
    (path: string) =>
    async (error: unknown): Promise<undefined> => {
      if (!isForbidden(error)) throw error;
      const { group = '', version = '', resource = path } = parseApiPath(path) ?? {};
      // RBAC also refuses kinds that are not installed. Every user may ask which groups are.
      const exists = group === '' || (await client.readAny(`/apis/${group}/${version}`).catch(() => true));
      // Only a LINSTOR controller with TLS needs a Secret, and its failure is reported.
      if (exists && resource !== 'secrets') refused.kinds.add(group === '' ? resource : `${resource}.${group}`);
      return undefined;
    };
  return {
    get: <T extends KubeObject>(path: ApiPath<'get'>) => client.get<T>(path).catch(noting(path)),
    list: <T extends KubeObject>(path: ApiPath<'list'>, query?: Query) =>
      client.list<T>(path, query).catch(noting(path)),
    readAny: (path) => client.readAny(path),
    watch: (...request) => client.watch(...request),
    openPort: (...request) => client.openPort(...request),
    dryRun: (path, body) =>
      client.dryRun(path, body).catch((error: unknown) => {
        // Admission refuses with 403, too.
        if (!isForbidden(error) || !error.explanation.includes('cannot create resource')) throw error;
        refused.dryRuns = true;
      }),
    create: never,
    replace: never,
    patch: never,
    delete: never,
  };
}

function isForbidden(error: unknown): error is KubernetesError {
  return error instanceof KubernetesError && error.status === 403;
}
