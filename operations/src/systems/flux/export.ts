import { FLUX_KINDS } from './check.js';
import type { Kubernetes } from '../../clients/kubernetes.js';
import type { KubeObject } from '../../clients/kubernetesObjects.js';
import { SUSPENDED_BY } from './suspension.js';

type FluxManifest = KubeObject<{ suspend?: boolean }>;

/** Sources, Kustomizations and HelmReleases in a form that another cluster accepts. None if Flux is not installed. */
export async function exportFlux(kubernetes: Kubernetes): Promise<object[]> {
  const lists = await Promise.all(FLUX_KINDS.map(({ path }) => kubernetes.list<FluxManifest>(path)));
  return lists.flatMap((objects) => objects ?? []).map(manifestOf);
}

/** Without what the API server has added, and without the suspension by a rollout. */
function manifestOf({ apiVersion, kind, metadata, spec }: FluxManifest): object {
  const { name, namespace, labels } = metadata;
  const { [SUSPENDED_BY]: run, ...annotations } = metadata.annotations ?? {};
  return {
    apiVersion,
    kind,
    metadata: { name, namespace, labels, ...(Object.keys(annotations).length > 0 && { annotations }) },
    spec: run === undefined ? spec : { ...spec, suspend: undefined },
  };
}
