import type { ClusterView } from '../cluster/view.js';

/** Every image that a pod of the cluster names, each once, sorted. @throws when the Kubernetes API does not answer. */
export async function runningImages(view: ClusterView): Promise<string[]> {
  const pods = await view.pods();
  const containers = pods.flatMap(({ spec }) => [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])]);
  return [...new Set(containers.flatMap(({ image }) => image ?? []))].sort();
}
