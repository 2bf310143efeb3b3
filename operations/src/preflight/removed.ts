import type { Pod } from '../clients/kubernetesObjects.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import { parseApiPath } from '../clients/apiPath.js';
import type { ApiPath } from '../clients/permissions.js';
import { findingsAbout, type Found } from '../runtime/finding.js';
import { listed } from '../runtime/errors.js';
import { named } from '../runtime/words.js';

const { blocker } = findingsAbout('version');

/** What a minor release removed: its components do not start with these settings, or the API has lost these kinds. */
interface Removed {
  featureGates?: readonly string[];
  /** Flags by component. */
  flags?: Readonly<Record<string, readonly string[]>>;
  admissionPlugins?: readonly string[];
  /** Kinds whose last version was removed. Their objects stay in etcd, but can no longer be read or deleted. */
  kinds?: readonly ApiPath<'list'>[];
}

/**
 * Removals by minor release, from the changelogs of Kubernetes. `talosctl upgrade-k8s` checks the same. Feature gates
 * apply to all components.
 */
export const REMOVED: Readonly<Record<number, Removed>> = {
  30: {
    featureGates: [
      'ExpandedDNSConfig',
      'ExperimentalHostUserNamespaceDefaultingGate',
      'IPTablesOwnershipCleanup',
      'KubeletPodResources',
      'KubeletPodResourcesGetAllocatable',
      'MinimizeIPTablesRestore',
      'ProxyTerminatingEndpoints',
      'RemoveSelfLink',
    ],
    admissionPlugins: ['SecurityContextDeny'],
  },
  31: {
    featureGates: [
      'APIPriorityAndFairness',
      'CSINodeExpandSecret',
      'ConsistentHTTPGetHandlers',
      'DefaultHostNetworkHostPortsInPodTemplates',
      'ServiceNodePortStaticSubrange',
      'SkipReadOnlyValidationGCE',
    ],
    flags: {
      kubelet: ['keep-terminated-pod-volumes', 'iptables-masquerade-bit', 'iptables-drop-bit'],
      'kube-controller-manager': [
        'volume-host-cidr-denylist',
        'volume-host-allow-local-loopback',
        'horizontal-pod-autoscaler-upscale-delay',
        'horizontal-pod-autoscaler-downscale-delay',
      ],
    },
  },
  32: {
    featureGates: [
      'AllowServiceLBStatusOnNonLB',
      'CloudDualStackNodeIPs',
      'DRAControlPlaneController',
      'HPAContainerMetrics',
      'KMSv2',
      'KMSv2KDF',
      'LegacyServiceAccountTokenCleanUp',
      'MinDomainsInPodTopologySpread',
      'NewVolumeManagerReconstruction',
      'NodeOutOfServiceVolumeDetach',
      'ServerSideApply',
      'ServerSideFieldValidation',
      'StableLoadBalancerNodeSet',
      'ValidatingAdmissionPolicy',
      'ZeroLimitedNominalConcurrencyShares',
    ],
    kinds: ['/apis/resource.k8s.io/v1alpha3/podschedulingcontexts'],
  },
  33: {
    featureGates: [
      'AppArmor',
      'AppArmorFields',
      'CPUManager',
      'DisableCloudProviders',
      'DisableKubeletCloudCredentialProviders',
      'JobPodFailurePolicy',
      'KubeProxyDrainingTerminatingNodes',
      'PDBUnhealthyPodEvictionPolicy',
      'PersistentVolumeLastPhaseTransitionTime',
      'VolumeCapacityPriority',
    ],
    flags: { 'kube-apiserver': ['cloud-config'] },
  },
  34: {
    featureGates: ['DevicePluginCDIDevices', 'LegacySidecarContainers', 'PodDisruptionConditions'],
    flags: { kubelet: ['cloud-config'] },
  },
  35: {
    featureGates: ['SizeMemoryBackedVolumes', 'UserNamespacesHostNetworkSupport'],
    flags: { kubelet: ['pod-infra-container-image'] },
  },
  36: {
    featureGates: [
      'CSIMigrationPortworx',
      'HonorPVReclaimPolicy',
      'InTreePluginPortworxUnregister',
      'WatchFromStorageWithoutResourceVersion',
    ],
  },
};

/** Number of objects of each removed kind, by the path of the kind. */
export type RemovedKinds = Record<string, number>;

/** Counts the objects of every kind in the table, regardless of the planned release. */
export async function countRemovedKinds(kubernetes: Pick<Kubernetes, 'list'>): Promise<RemovedKinds> {
  const paths = Object.values(REMOVED).flatMap(({ kinds = [] }: Removed) => kinds);
  const counts = await Promise.all(
    paths.map(async (path) => [path, (await kubernetes.list(path))?.length ?? 0] as const),
  );
  return Object.fromEntries(counts);
}

/** A component with its command-line flags. */
interface Started {
  name: string;
  flags: Map<string, string>;
}

/** The current and the new minor release of a component. */
export interface Step {
  from: number;
  to: number;
}

/** Settings of a control plane's static pods that the new release has removed. */
export function removedFromControlPlane(node: string, step: Step, pods: Pod[]): Found {
  const started = pods.filter(({ spec }) => spec?.nodeName === node).flatMap(startedComponent);
  return findings(node, step, started);
}

/** The same for a kubelet. @param args its extra arguments, by name. */
export function removedFromKubelet(node: string, step: Step, args: Record<string, string>): Found {
  return findings(node, step, [{ name: 'kubelet', flags: new Map(Object.entries(args)) }]);
}

/** Objects that can no longer be read or deleted after the update of the API servers. */
export function removedFromApi(node: string, step: Step, kinds: RemovedKinds): Found {
  const found = removedIn(step)
    .flatMap(({ kinds: paths = [] }) => paths)
    .flatMap((path) => ((kinds[path] ?? 0) > 0 ? [`${kinds[path]} ${kindOf(path)}`] : []));
  if (found.length === 0) return [];
  return blocker({
    node,
    object: 'Kubernetes',
    expected: `no objects of kinds that v1.${step.to} has removed`,
    found: listed(found),
    message: `After the update of ${node}, some objects could no longer be read or deleted, because Kubernetes v1.${step.to} has removed their kind: ${named(found)}.`,
    remedy: 'before the update, delete them or migrate them to the newer kind',
  });
}

/** The name for `kubectl get`. */
function kindOf(path: string): string {
  const { resource, version, group } = parseApiPath(path) ?? { resource: path, version: '', group: '' };
  return `${resource}.${version}.${group}`;
}

function removedIn({ from, to }: Step): Removed[] {
  return Object.entries(REMOVED).flatMap(([minor, removed]) =>
    Number(minor) > from && Number(minor) <= to ? [removed] : [],
  );
}

function startedComponent({ metadata, spec }: Pod): Started[] {
  const [container] = spec?.containers ?? [];
  const name = /\/(kube-apiserver|kube-controller-manager|kube-scheduler):/.exec(container?.image ?? '')?.[1];
  if (!container || name === undefined || metadata.annotations?.['kubernetes.io/config.mirror'] === undefined)
    return [];
  const words = [...(container.command ?? []), ...(container.args ?? [])];
  const flags = words.flatMap((word) => {
    const [, flag, value = ''] = /^--([^=]+)=?(.*)$/.exec(word) ?? [];
    return flag === undefined ? [] : [[flag, value] as const];
  });
  return [{ name, flags: new Map(flags) }];
}

function findings(node: string, step: Step, started: Started[]): Found {
  const found = removedIn(step).flatMap((removed) =>
    started.flatMap((component) => removedSettings(removed, component)),
  );
  if (found.length === 0) return [];
  return blocker({
    node,
    object: 'Kubernetes',
    expected: `no settings that v1.${step.to} has removed, because it does not start with them`,
    found: listed(found),
    message: `Kubernetes v1.${step.to} would not start on ${node}, because the node has settings that this release has removed (${listed(found)}).`,
    remedy: 'first remove them from the machine configuration patches, and roll that out with the current release',
  });
}

function removedSettings(
  { featureGates = [], flags = {}, admissionPlugins = [] }: Removed,
  { name, flags: given }: Started,
) {
  const listedIn = (flag: string) => (given.get(flag) ?? '').split(',').map((part) => part.replace(/=.*$/, '').trim());
  const plugins = [...listedIn('enable-admission-plugins'), ...listedIn('disable-admission-plugins')];
  return [
    ...(flags[name] ?? []).filter((flag) => given.has(flag)).map((flag) => `${name}: flag --${flag}`),
    ...featureGates
      .filter((gate) => listedIn('feature-gates').includes(gate))
      .map((gate) => `${name}: feature gate ${gate}`),
    ...admissionPlugins
      .filter((plugin) => plugins.includes(plugin))
      .map((plugin) => `${name}: admission plugin ${plugin}`),
  ];
}
