import type { Kubernetes } from '../clients/kubernetes.js';
import type { KubeObject } from '../clients/kubernetesObjects.js';

/** Devices that a driver offers through resource claims (DRA). */
export type ResourceSlice = KubeObject<{
  driver: string;
  nodeName?: string;
  pool: { name: string; generation: number };
  devices?: unknown[];
}>;

export async function readSlices(kubernetes: Kubernetes): Promise<ResourceSlice[]> {
  return (
    (await kubernetes.list<ResourceSlice>('/apis/resource.k8s.io/v1/resourceslices')) ??
    (await kubernetes.list<ResourceSlice>('/apis/resource.k8s.io/v1beta1/resourceslices')) ??
    []
  );
}

/** How many devices each driver offers on the node. Only the newest generation of a pool counts. */
export function claimableOn(node: string, slices: readonly ResourceSlice[]): Record<string, number> {
  const here = slices.flatMap(({ spec }) => (spec?.nodeName === node ? [spec] : []));
  const counts: Record<string, number> = {};
  for (const { driver, pool, devices = [] } of here) {
    const isOutdated = here.some(
      (other) => other.driver === driver && other.pool.name === pool.name && other.pool.generation > pool.generation,
    );
    if (!isOutdated && devices.length > 0) counts[driver] = (counts[driver] ?? 0) + devices.length;
  }
  return counts;
}
