import { apiServerProblems } from '../cluster/apiServers.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { EtcdView } from '../cluster/etcdView.js';
import { readGuardedApis } from '../storage/apis.js';
import type { HealthReport } from '../checks/runner.js';
import { readLeaseRecord, type RolloutLease } from '../lease/leaseRecord.js';
import {
  type StorageClass,
  type CsiNode,
  type Budget,
  type Node,
  type KubeObject,
  type VolumeAttachment,
  holds,
  talosAddress,
} from '../clients/kubernetesObjects.js';
import { fewAtOnce } from '../clients/askNodes.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { readExposed, type ExposingObjects } from '../clients/services.js';
import type { Session } from '../clients/session.js';
import type { Settings } from '../runtime/contract/contract.js';
import type { Diagnosed } from '../diagnosis/cause.js';
import type { Lists } from '../diagnosis/facts.js';
import { tryRead, type Read, valueOf } from '../runtime/read.js';
import type { StorageApiReport } from '../storage/definition.js';
import type { TalosVolume } from '../clients/talosOutput.js';
import { keptPlaces, unconfirmedPlaces, type KeptPlaces } from '../storage/dataDisk.js';
import { readStorage, type StorageSnapshot } from '../storage/guard.js';
import { problemsOfVolumes, type BootProblem, type BootReader } from '../node/nextBoot.js';
import { workloadOf } from '../workloads/objects.js';
import { readControllers, type Controllers } from '../workloads/controllers.js';
import { slicesFor, type ServingObjects } from '../workloads/missing.js';
import { type OtherUpgrader, readOtherUpgraders } from './rules/versions/otherUpgraders.js';
import { countRemovedKinds, type RemovedKinds } from './rules/versions/removed.js';
import type { SceneObjects } from '../scheduler/scene.js';
import { withRetry } from '../node/unlessDown.js';
import type { ClusterView } from '../cluster/view.js';

export interface KubernetesState extends SceneObjects {
  budgets: Budget[];
  controllers: Controllers;
  attachments: VolumeAttachment[];
  exposed?: ExposingObjects;
  /** The settings of the running Cilium. */
  cilium?: Record<string, string> | undefined;
  slices?: ServingObjects['slices'];
  removedKinds: RemovedKinds;
  upgraders?: OtherUpgrader[];
  /** What each node keeps on its disks. */
  storage: StorageSnapshot;
  lease?: RolloutLease;
}

interface NodeDisks {
  /** What would outlive its VM. */
  places: KeptPlaces;
  /** Those that its machine reports. */
  volumes: TalosVolume[];
  /** Its machine has not answered, so only its configuration shows which directories stay. */
  isUnread?: true;
}

/** The state of all systems. It is read once for all nodes, so a plan of many nodes is not slower. */
export interface ClusterSnapshot {
  /** Milliseconds since the epoch. */
  at: number;
  kubernetes: Read<KubernetesState>;
  etcd: Read<EtcdView>;
  /** API servers that are not ready. Absent: not known. */
  apiServers?: Finding[];
  proxmox: Read<ProxmoxSite>;
  /** Only of the systems whose guard is on. */
  storageApis?: StorageApiReport[];
  /** By node. Absent if Kubernetes does not answer. */
  disks?: Record<string, NodeDisks>;
  /** The volumes that each node could not open again. Only for machines that answer. */
  atBoot?: Record<string, BootProblem[]>;
  /** Result of the health checks that run before each replacement; absent if they did not run. */
  health?: HealthReport;
  /** The same for `rollout.checks`. */
  ownChecks?: HealthReport;
  /** See `temporaryHost`. */
  temporaryHost?: string | undefined;
  /** The diagnosis, if the caller has the state. */
  causes?: Diagnosed[] | undefined;
}

/** What is known without an etcd. */
export interface NoCluster {
  /** Why there is no snapshot. */
  unbuilt: string;
  /** Only before the first build has finished. */
  proxmox?: Read<ProxmoxSite>;
}

/** What the diagnosis need not read again. */
export function listsOf({ kubernetes, etcd, proxmox, apiServers, storageApis }: ClusterSnapshot): Lists {
  const nodes = 'value' in kubernetes ? { value: kubernetes.value.nodes } : kubernetes;
  return { kubernetes: nodes, lease: valueOf(kubernetes)?.lease, etcd, proxmox, apiServers, storageApis };
}

type SnapshotSettings = Pick<
  Settings,
  'leaseNamespace' | 'linstorGuardEnabled' | 'rawVolumeOnSystemDisk' | 'dataMounts'
>;

/** Only reads, and never throws: an error becomes part of the snapshot. */
export async function takeClusterSnapshot(
  view: ClusterView,
  settings: SnapshotSettings,
  now: number,
): Promise<ClusterSnapshot> {
  const { session } = view;
  const [kubernetes, etcd, proxmox, storageApis] = await Promise.all([
    tryRead(() => readKubernetesState(view, settings)),
    tryRead(() => view.etcd()),
    tryRead(() => view.site()),
    readGuardedApis(view, settings),
  ]);
  const disks = 'value' in kubernetes && (await readDataDisks(session.talos, kubernetes.value, settings));
  const apiServers = 'value' in etcd ? await apiServerProblems(session.apiServers, etcd.value).catch(() => []) : [];
  return {
    at: now,
    kubernetes,
    etcd,
    apiServers,
    proxmox,
    storageApis,
    ...(disks && { disks }),
  };
}

async function readDataDisks(
  talos: Session['talos'],
  { nodes, storage }: KubernetesState,
  settings: Pick<Settings, 'rawVolumeOnSystemDisk' | 'dataMounts'>,
): Promise<Record<string, NodeDisks>> {
  const found: Record<string, NodeDisks> = {};
  const ask = async (node: Node): Promise<void> => {
    const { name } = node.metadata;
    found[name] = { places: unconfirmedPlaces(settings, name), volumes: [], isUnread: true };
    const copies = storage.systems.flatMap((system) => [...system.copies(name), ...system.lastCopies(name, [])]);
    const address = talosAddress(node);
    // A dead machine would cost a timeout.
    if (address === undefined || (copies.length === 0 && !holds(node, 'Ready'))) return;
    const usesDevices = copies.some(({ place }) => place === 'device');
    const [volumes, loops] = await Promise.all([talos.volumes(address), usesDevices ? talos.loopPools(address) : []]);
    found[name] = { places: keptPlaces(volumes, loops, settings.dataMounts?.[name]), volumes };
  };
  await fewAtOnce(nodes, (node) => withRetry(() => ask(node)).catch(() => undefined));
  return found;
}

/** The snapshot with what counts as kept on the nodes whose VM is gone. */
export function withGoneMachines(snapshot: ClusterSnapshot, settings: Settings): ClusterSnapshot {
  const disks = { ...snapshot.disks };
  for (const name of settings.goneNodes ?? []) disks[name] = { places: unconfirmedPlaces(settings, name), volumes: [] };
  return { ...snapshot, disks };
}

/** Reads the machine configurations, which have the cluster's secrets. A machine that is left out is asked again by its step. */
export async function withBootProblems(snapshot: ClusterSnapshot, talos: BootReader): Promise<ClusterSnapshot> {
  const atBoot: ClusterSnapshot['atBoot'] = {};
  await fewAtOnce(valueOf(snapshot.kubernetes)?.nodes ?? [], async (node) => {
    const { name } = node.metadata;
    const volumes = snapshot.disks?.[name]?.volumes ?? [];
    // Now, so that the nodes keep their order.
    atBoot[name] = [];
    atBoot[name] = await withRetry(() => problemsOfVolumes(talos, talosAddress(node) ?? '', volumes)).catch(() => []);
  });
  return { ...snapshot, atBoot };
}

/** @throws if the Kubernetes API does not answer. */
export async function readKubernetesState(view: ClusterView, settings: SnapshotSettings): Promise<KubernetesState> {
  const { kubernetes } = view.session;
  const [cluster, namespaces, classes, csiNodes, budgets, removedKinds, lease] = await Promise.all([
    view.objects(),
    view.list<KubeObject>('/api/v1/namespaces'),
    view.list<StorageClass>('/apis/storage.k8s.io/v1/storageclasses'),
    view.list<CsiNode>('/apis/storage.k8s.io/v1/csinodes'),
    view.list<Budget>('/apis/policy/v1/poddisruptionbudgets'),
    countRemovedKinds(kubernetes),
    view.once(readLeaseRecord, kubernetes, settings.leaseNamespace),
  ]);
  const [controllers, attachments, exposed, upgraders, [cilium] = []] = await Promise.all([
    readControllers(view, [
      ...cluster.pods.map(workloadOf),
      ...(lease?.earlier ?? []).flatMap(({ workloads }) => Object.keys(workloads)),
    ]),
    view.list<VolumeAttachment>('/apis/storage.k8s.io/v1/volumeattachments'),
    view.once(readExposed, kubernetes),
    readOtherUpgraders(kubernetes),
    kubernetes.list<KubeObject & { data?: Record<string, string> }>('/api/v1/namespaces/kube-system/configmaps', {
      fieldSelector: 'metadata.name=cilium-config',
    }),
  ]);
  return {
    ...cluster,
    controllers,
    attachments,
    exposed,
    upgraders,
    cilium: cilium?.data,
    slices: await slicesFor(kubernetes, lease?.earlier ?? []),
    storage: await readStorage({ view, apiUse: { by: 'plan', settings } }),
    namespaces,
    classes,
    csiNodes,
    budgets,
    removedKinds,
    ...(lease && { lease }),
  };
}
