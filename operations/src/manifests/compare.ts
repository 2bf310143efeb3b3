import type { V1DaemonSetStatus, V1DeploymentStatus, V1PodSpec } from '@kubernetes/client-node';
import type { KubeObject } from '../clients/kubernetesObjects.js';
import type { Session } from '../clients/session.js';
import { withoutForeignFields } from './ownership.js';

/**
 * Talos creates these once, and never updates them. Its other manifests have no images, or are the user's: a GitOps tool
 * has usually taken those over.
 */
const MANIFESTS = ['10-kube-proxy', '05-flannel', '11-core-dns'];

export type Workload = KubeObject<
  { replicas?: number; template?: { spec?: Partial<V1PodSpec> } },
  Partial<V1DaemonSetStatus & V1DeploymentStatus>
> & { metadata: { generation?: number } };

/** kube-proxy, flannel or CoreDNS. */
export interface ManifestComponent {
  name: string;
  /** `foreign`: others have set its image. `mixed`: the control planes want different ones, as in a rollout. */
  state: 'current' | 'outdated' | 'foreign' | 'mixed';
  /** Images. */
  runs: string;
  wanted: string;
  workload: Workload;
  /** The rest of its manifest: roles and settings. */
  others: KubeObject[];
}

type Clients = Pick<Session, 'kubernetes' | 'talos'>;

/** Compares the images in the cluster with Talos' manifests. Leaves out what is disabled, or was deleted. */
export async function compareManifests(
  { kubernetes, talos }: Clients,
  controlPlanes: string[],
): Promise<ManifestComponent[]> {
  const all = await Promise.all(controlPlanes.map((address) => talos.manifests(address)));
  const liveOf = await readWorkloads(kubernetes);
  return MANIFESTS.flatMap((id): ManifestComponent[] => {
    const objects = all[0]?.get(id) ?? [];
    const workload = objects.find(isWorkload);
    const live = workload && liveOf(workload);
    if (!workload || !live) return [];
    const [runs, wanted] = [imagesOf(live, workload), imagesOf(workload)];
    let state: ManifestComponent['state'] = runs === wanted ? 'current' : 'outdated';
    if (all.some((manifests) => imagesOf(manifests.get(id)?.find(isWorkload)) !== wanted)) state = 'mixed';
    if (imagesOf(withoutForeignFields(live, live), workload) !== runs || runs === '') state = 'foreign';
    const others = objects.filter((object) => object !== workload);
    return [{ name: workload.metadata.name, state, runs, wanted, workload, others }];
  });
}

/** @returns a function that finds a workload of a manifest in the cluster. */
export async function readWorkloads(
  kubernetes: Clients['kubernetes'],
): Promise<(wanted: Workload) => Workload | undefined> {
  const [daemonSets, deployments] = await Promise.all([
    kubernetes.list<Workload>('/apis/apps/v1/namespaces/kube-system/daemonsets'),
    kubernetes.list<Workload>('/apis/apps/v1/namespaces/kube-system/deployments'),
  ]);
  return ({ kind, metadata: { name } }) =>
    (kind === 'DaemonSet' ? daemonSets : deployments)?.find(({ metadata }) => metadata.name === name);
}

function isWorkload(object: KubeObject): object is Workload {
  return object.kind === 'DaemonSet' || object.kind === 'Deployment';
}

/** @param like only its containers count: others may have added some. */
function imagesOf(workload: Workload | undefined, like = workload): string {
  const [found = [], named = []] = [workload, like].map((one) => one?.spec?.template?.spec?.containers);
  return named.flatMap(({ name }) => found.find((container) => container.name === name)?.image ?? []).join(', ');
}
