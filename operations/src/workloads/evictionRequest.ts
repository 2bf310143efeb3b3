import type { KubernetesError } from '../clients/kubernetes.js';
import type { Pod } from '../clients/kubernetesObjects.js';
import type { ApiPath } from '../clients/permissions.js';

export function evictionOf(pod: Pod): [path: ApiPath<'create'>, body: object] {
  const { name, namespace = 'default', uid } = pod.metadata;
  const body = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
    // Do not evict a new pod with the same name.
    deleteOptions: { preconditions: { uid } },
  };
  return [`/api/v1/namespaces/${namespace}/pods/${name}/eviction`, body];
}

/**
 * Whether the drain waits after this refusal. 429: a PodDisruptionBudget refuses for now. A server error may pass, too: the
 * pod of a webhook moves, or an operator restarts the pod itself. A namespace that is being deleted removes its pods.
 */
export function mayPass({ status, explanation }: KubernetesError): boolean {
  if (status === 403) return explanation.includes('because it is being terminated');
  return status === 429 || (status >= 500 && !explanation.includes('more than one PodDisruptionBudget'));
}
