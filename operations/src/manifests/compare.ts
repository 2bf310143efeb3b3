import { isDeepStrictEqual } from 'node:util';
import type { V1DaemonSetStatus, V1DeploymentStatus, V1PodSpec } from '@kubernetes/client-node';
import type { KubeObject } from '../clients/kubernetesObjects.js';
import type { Session } from '../clients/session.js';
import { covers } from './covers.js';
import { withoutForeignFields } from './ownership.js';

/**
 * Talos creates these once, and never updates them. Its other manifests have no images, or are the user's: a GitOps tool
 * has usually taken those over.
 */
const MANIFESTS = ['10-kube-proxy', '05-flannel', '11-core-dns'];

/** flannel reads it only when it starts. */
const FLANNEL_SETTINGS = 'kube-flannel-cfg';
/** The digest of that ConfigMap, on it and on the pods that have started with it. */
export const SETTINGS_DIGEST = 'prox-ops.io/settings';

type ConfigMap = KubeObject & { data?: Record<string, string> };

export type Workload = KubeObject<
  {
    replicas?: number;
    minReadySeconds?: number;
    template?: { metadata?: { annotations?: Record<string, string> }; spec?: Partial<V1PodSpec> };
  },
  Partial<V1DaemonSetStatus & V1DeploymentStatus>
> & { metadata: { generation?: number } };

/** kube-proxy, flannel or CoreDNS. */
export interface ManifestComponent {
  name: string;
  /** `foreign`: others have set its image. `mixed`: the control planes want different ones, as in a rollout. */
  state: 'current' | 'outdated' | 'foreign' | 'mixed';
  /** Images. If an outdated one has the wanted ones, its flags or settings differ. */
  runs: string;
  wanted: string;
  /** The flags that it lacks, although no update would give them to it, because others have edited its command. */
  withheldFlags: string[];
  workload: Workload;
  /** The rest of its manifest: roles and settings. */
  others: KubeObject[];
}

type Clients = Pick<Session, 'kubernetes' | 'talos'>;

/** Compares the images and settings in the cluster with Talos' manifests. Leaves out what is disabled, or was deleted. */
export async function compareManifests(
  { kubernetes, talos }: Clients,
  controlPlanes: string[],
): Promise<ManifestComponent[]> {
  const all = await Promise.all(controlPlanes.map((address) => talos.manifests(address)));
  if (!MANIFESTS.some((id) => all[0]?.has(id))) return [];
  const liveOf = await readWorkloads(kubernetes);
  const compare = async (id: string): Promise<ManifestComponent | undefined> => {
    const objects = all[0]?.get(id) ?? [];
    const workload = objects.find(isWorkload);
    const live = workload && liveOf(workload);
    if (!workload || !live) return undefined;
    const [runs, wanted] = [imagesOf(live, workload), imagesOf(workload)];
    const others = objects.filter((object) => object !== workload);
    const own = withoutForeignFields(workload, live);
    // CoreDNS has no setting in the machine configuration.
    const hasSettings =
      id === '11-core-dns' ||
      (covers(settingsOf(live), settingsOf(own)) && (await hasFlannelSettings(kubernetes, others, live)));
    let state: ManifestComponent['state'] = runs === wanted && hasSettings ? 'current' : 'outdated';
    const wishOf = (manifest: KubeObject[] = []): unknown => {
      const one = manifest.find(isWorkload);
      return [imagesOf(one), settingsOf(one), flannelSettingsIn(manifest)?.data];
    };
    if (all.some((manifests) => !isDeepStrictEqual(wishOf(manifests.get(id)), wishOf(objects)))) state = 'mixed';
    const isForeign = imagesOf(withoutForeignFields(live, live), workload) !== runs || runs === '';
    const sent = [...flagsOf(live), ...(isForeign ? [] : flagsOf(own))];
    const withheldFlags = flagsOf(workload).filter((flag) => !sent.includes(flag));
    const { name } = workload.metadata;
    return { name, state: isForeign ? 'foreign' : state, runs, wanted, withheldFlags, workload, others };
  };
  return (await Promise.all(MANIFESTS.map(compare))).filter((one) => one !== undefined);
}

/** What the machine configuration decides about the pods, besides their images. */
function settingsOf(workload: Workload | undefined): object {
  const { metadata, spec: { containers = [], volumes = [] } = {} } = workload?.spec?.template ?? {};
  return {
    annotations: metadata?.annotations,
    containers: containers.map(({ name, command, args, env, resources }) => ({ name, command, args, env, resources })),
    ...(volumes.some(({ configMap }) => configMap) && { volumes: volumes.filter(({ configMap }) => configMap) }),
  };
}

function flagsOf({ spec }: Workload): string[] {
  return (spec?.template?.spec?.containers ?? []).flatMap(({ command = [], args = [] }) => [...command, ...args]);
}

export function flannelSettingsIn(objects: KubeObject[]): ConfigMap | undefined {
  return objects.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === FLANNEL_SETTINGS);
}

async function hasFlannelSettings(
  kubernetes: Clients['kubernetes'],
  manifest: KubeObject[],
  { spec }: Workload,
): Promise<boolean> {
  const wanted = flannelSettingsIn(manifest);
  if (!wanted) return true;
  const [live] =
    (await kubernetes.list<ConfigMap>('/api/v1/namespaces/kube-system/configmaps', {
      fieldSelector: `metadata.name=${FLANNEL_SETTINGS}`,
    })) ?? [];
  if (!live) return true;
  const [stored, started] = [live.metadata, spec?.template?.metadata].map((one) => one?.annotations?.[SETTINGS_DIGEST]);
  return stored === started && covers(live.data, withoutForeignFields(wanted, live).data);
}

/** What an update of an outdated one changes. */
export function changeOf({ name, runs, wanted }: ManifestComponent): string {
  return runs === wanted ? `the settings of ${name}` : `${name} from ${runs} to ${wanted}`;
}

/** @returns a function that finds a workload of a manifest in the cluster. */
export async function readWorkloads(
  kubernetes: Clients['kubernetes'],
): Promise<(wanted: Pick<Workload, 'kind' | 'metadata'>) => Workload | undefined> {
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
