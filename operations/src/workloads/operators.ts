import { type Kubernetes, KubernetesError } from '../clients/kubernetes.js';
import type { KubeObject, Pod } from '../clients/kubernetesObjects.js';
import { subjectOf } from './accepted.js';
import { podController, workloadOf } from './objects.js';

/** The `apiVersion` of each custom resource that owns pods directly, by the name of its workload. */
export type Owners = Record<string, string>;

/** The kinds of these groups are Kubernetes' own, or are read by `readControllers`. */
const KNOWN_GROUP = /^(v1$|(apps|batch|argoproj\.io|postgresql\.cnpg\.io)\/)/;

interface ApiResource {
  name: string;
  kind: string;
  namespaced: boolean;
}

export function ownersOf(pods: readonly Pod[]): Owners {
  return Object.fromEntries(
    pods.flatMap((pod) => {
      const apiVersion = podController(pod)?.apiVersion;
      return apiVersion === undefined || KNOWN_GROUP.test(apiVersion) ? [] : [[workloadOf(pod), apiVersion]];
    }),
  );
}

/**
 * The most pods that each owner wants: none if it was deleted, and otherwise its `spec.replicas`. It is Infinity if the owner
 * does not say, or cannot be read. Then it is taken to want the pods that it had.
 */
export async function readWantedPods(kubernetes: Kubernetes, owners: Owners): Promise<Map<string, number>> {
  const read = (workload: string, apiVersion: string): Promise<number> =>
    wantedBy(kubernetes, workload, apiVersion).catch((error: unknown) => {
      if (error instanceof KubernetesError) return Infinity;
      throw error;
    });
  const wanted = Object.entries(owners).map(
    async ([name, apiVersion]) => [name, await read(name, apiVersion)] as const,
  );
  return new Map(await Promise.all(wanted));
}

async function wantedBy(kubernetes: Kubernetes, workload: string, apiVersion: string): Promise<number> {
  const [namespace, name] = subjectOf(workload).split('/');
  const [kind = ''] = workload.split(' ');
  const resource = await resourceOfKind(kubernetes, `/apis/${apiVersion}`, kind);
  if (!resource) return Infinity;
  const path = `/apis/${apiVersion}${resource.namespaced ? `/namespaces/${namespace}` : ''}/${resource.name}/${name}`;
  const owner = (await kubernetes.readAny(path)) as KubeObject<{ replicas?: unknown }> | undefined;
  if (!owner || owner.metadata.deletionTimestamp !== undefined) return 0;
  return typeof owner.spec?.replicas === 'number' ? owner.spec.replicas : Infinity;
}

/** Undefined if the cluster lacks the kind. @param api like `/apis/apps/v1`. */
export async function resourceOfKind(
  kubernetes: Kubernetes,
  api: string,
  kind: string,
): Promise<ApiResource | undefined> {
  const { resources = [] } = ((await kubernetes.readAny(api)) ?? {}) as { resources?: ApiResource[] };
  return resources.find((one) => one.kind === kind && !one.name.includes('/'));
}
