import { CONTROL_PLANE, FLANNEL_DEFAULTS, FORMS, isForControlPlanes } from '@prox-ops/operations/talosForm/places';
import type { NodePlan } from '../plan';
import { isDeletion, isMapping, listOf, mapping, valueAt, withValueAt, type Mapping } from '../reading/values';
import type { Contract } from '../shapes/talos';
import type { Layer } from './olderLayers';

/*
 * From contract v1.14 on, Talos generates documents in place of most sections of the main one, and refuses such a section next to
 * its document. A patch that is a document stays as it is. A patch of the main document, like those of prox-ops and of older
 * guides, gives up the settings that Talos would refuse there, and each goes to the same field of its document.
 */

const DELETION = { $patch: 'delete' };

/** Patches of a document for one value of the main document. Undefined: the document cannot say it. */
type Conversion = (value: unknown) => Mapping[] | undefined;

const to =
  (field: string): Conversion =>
  (value) => [mapping(withValueAt({}, field.split('.'), value))];
const implied =
  (usual: unknown): Conversion =>
  (value) =>
    value === usual || isDeletion(value) ? [] : undefined;
const disables: Conversion = (disabled) => [{ enabled: disabled !== true }];
const entries =
  (generated: Mapping[]): Conversion =>
  (list) =>
    isDeletion(list) ? generated.map((one) => ({ ...one, ...DELETION })) : listOf(list).map(mapping);
const deletesIf =
  (off: boolean, document: Mapping = {}): Conversion =>
  (value) =>
    value === off ? [{ ...document, ...DELETION }] : [];
const DISCOVERY = { name: 'default' };

/** The generated kinds. Their other fields have the same value in both forms, and `FORMS` has their paths. */
const GENERATED: Record<string, Record<string, Conversion>> = {
  ResolverConfig: {
    'machine.network.nameservers': (all) => [
      { nameservers: isDeletion(all) ? all : listOf(all).map((address) => ({ address })) },
    ],
    'machine.network.searchDomains': to('searchDomains.domains'),
    'machine.network.disableSearchDomain': to('searchDomains.disableDefault'),
  },
  UnattendedInstallConfig: {
    'machine.install.image': to('installer.image'),
    'machine.install.disk': (disk) => to('provisioning.diskSelector.match')(`disk.dev_path == ${JSON.stringify(disk)}`),
    'machine.install.wipe': to('provisioning.wipe'),
    'machine.install.grubUseUKICmdline': implied(true),
  },
  DiscoveryIdentityConfig: {},
  DiscoveryServiceConfig: {
    'cluster.discovery.registries.service.endpoint': (endpoint) => [{ ...DISCOVERY, endpoint }],
    'cluster.discovery.registries.kubernetes.disabled': implied(true),
    'cluster.discovery.registries.service.disabled': deletesIf(true, DISCOVERY),
    'cluster.discovery.enabled': deletesIf(false, DISCOVERY),
  },
  KubeClusterConfig: {},
  KubeNetworkConfig: {},
  KubeFlannelCNIConfig: {
    'cluster.network.cni.name': (name) =>
      name === 'none' ? [DELETION] : name === 'flannel' ? [FLANNEL_DEFAULTS] : undefined,
  },
  KubePrismConfig: {
    'machine.features.kubePrism.port': to('port'),
    'machine.features.kubePrism.enabled': deletesIf(false),
  },
  KubeletConfig: { 'machine.kubelet.disableManifestsDirectory': implied(true) },
  KubeNodeConfig: {
    'machine.nodeLabels': to('labels'),
    // The main document leaves the taint of the role to `allowSchedulingOnControlPlanes`.
    'machine.nodeTaints': (taints) => (isDeletion(taints) ? undefined : [{ taints }]),
    'cluster.allowSchedulingOnControlPlanes': (allows) => [
      { taints: { [CONTROL_PLANE]: allows === true ? DELETION : 'NoSchedule' } },
    ],
  },
  KubeAPIServerConfig: { 'cluster.apiServer.disablePodSecurityPolicy': implied(true) },
  KubeAdmissionControlConfig: { 'cluster.apiServer.admissionControl': entries([{ name: 'PodSecurity' }]) },
  KubeAuthorizerConfig: { 'cluster.apiServer.authorizationConfig': entries([]) },
  KubeAuditPolicyConfig: {},
  KubeControllerManagerConfig: { 'machine.controlPlane.controllerManager.disabled': disables },
  KubeSchedulerConfig: { 'machine.controlPlane.scheduler.disabled': disables },
  KubeProxyConfig: { 'cluster.proxy.disabled': disables },
  KubeCoreDNSConfig: { 'cluster.coreDNS.disabled': disables },
  EtcdMemberConfig: {},
};

interface Move {
  kind: string;
  path: string[];
  convert: Conversion;
}

const MOVES: Move[] = Object.entries(GENERATED).flatMap(([kind, converted]) => {
  const same = Object.entries(FORMS[kind]?.fields ?? {}).flatMap(([field, path]) =>
    typeof path === 'string' ? [[path, to(field)] as const] : [],
  );
  return [...same, ...Object.entries(converted)].map(([path, convert]) => ({ kind, path: path.split('.'), convert }));
});

/** Sections with settings that their document lacks, like `extraMounts`, and what Talos generates in them for an older contract. */
const OLDER_SECTIONS: Record<string, { section: string; defaults: (node: NodePlan) => Mapping }> = {
  KubeletConfig: {
    section: 'kubelet',
    defaults: ({ inPlace, release }) => ({
      image: `ghcr.io/siderolabs/kubelet:${inPlace?.controlPlane ?? release.kubernetes}`,
      defaultRuntimeSeccompProfileEnabled: true,
      disableManifestsDirectory: true,
    }),
  },
  UnattendedInstallConfig: { section: 'install', defaults: () => ({ wipe: false, grubUseUKICmdline: true }) },
};

/** The patches of a node for a contract from v1.14 on, in their order. */
export function documentLayers(layers: Layer[], contract: Contract, node: NodePlan): Layer[] {
  const patches = layers.map(({ patch }) => patch);
  const absent = absentKinds(patches, contract);
  const moves = MOVES.filter(({ kind }) => !absent.has(kind));
  const restored = Object.entries(OLDER_SECTIONS)
    .filter(([kind]) => absent.has(kind))
    .flatMap(([kind, { section, defaults }]) => [
      documentOf(kind, DELETION),
      { machine: { [section]: defaults(node) } },
    ]);
  const placed = layers.flatMap(({ patch, written }) => {
    if ('kind' in patch) return { patch, written };
    const rest = overruledPaths(patches, node).reduce(without, patch);
    return split(rest, moves).map((part) => ({ patch: part, written }));
  });
  return [...restored.map(ownLayer), ...placed]
    .filter(({ patch }) => node.role === 'controlplane' || !isForControlPlanes(patch))
    .flatMap((layer) => (deletesRoleTaint(layer.patch) ? [ownLayer(ROLE_TAINT), layer] : layer));
}

function ownLayer(patch: Mapping): Layer {
  return { patch, written: patch };
}

function documentOf(kind: string, fields: Mapping): Mapping {
  return { apiVersion: 'v1alpha1', kind, ...fields };
}

/** Talos refuses to delete a key that is gone, and both the stack file and a patch may ask for that. */
const ROLE_TAINT = documentOf('KubeNodeConfig', { taints: { [CONTROL_PLANE]: 'NoSchedule' } });

function deletesRoleTaint(patch: Mapping): boolean {
  return patch['kind'] === 'KubeNodeConfig' && isDeletion(valueAt(patch, ['taints', CONTROL_PLANE]));
}

/** The generated kinds that the node does without, so that their settings stay in the main document. */
function absentKinds(patches: Mapping[], contract: Contract): Set<string> {
  const isAbsent = (kind: string): boolean => {
    const last = patches.findLast((patch) => patch['kind'] === kind);
    // The deletion of these turns their subject off, or removes one entry.
    if (last) return isDeletion(last) && FORMS[kind]?.deleted === undefined && !('name' in last);
    const { section } = OLDER_SECTIONS[kind] ?? {};
    const isLeft = (patch: Mapping): boolean =>
      valueAt(split(patch, MOVES), [0, 'machine', section ?? '']) !== undefined;
    return section !== undefined && patches.some((patch) => !('kind' in patch) && isLeft(patch));
  };
  return new Set([...Object.keys(GENERATED).filter(isAbsent), ...(contract === 'v1.14' ? ['EtcdMemberConfig'] : [])]);
}

/** The settings of the main document that do not count for this node, or that a document has its own value for. */
function overruledPaths(patches: Mapping[], { role, metal }: NodePlan): string[][] {
  const valuesOf = (kind: string, ...path: string[]): unknown[] =>
    patches.flatMap((patch) => (patch['kind'] === kind ? [valueAt(patch, path)] : [])).filter(Boolean);
  // A machine without a VM installs Talos, so it must be the disk that prox-ops has checked.
  const selectsDisk = valuesOf('UnattendedInstallConfig', 'provisioning', 'diskSelector', 'match').some(
    (match) => !metal && !/^disk\.dev_path == \S+$/.test(String(match)),
  );
  return [
    ...(role === 'worker' ? [['cluster', 'allowSchedulingOnControlPlanes']] : []),
    // Talos would append them.
    ...(valuesOf('ResolverConfig', 'nameservers').length > 0 ? [['machine', 'network', 'nameservers']] : []),
    ...(selectsDisk ? [['machine', 'install', 'disk']] : []),
  ];
}

/** What is left of a patch of the main document, if anything is, and the patches of documents. */
function split(patch: Mapping, moves: Move[]): Mapping[] {
  let rest = patch;
  const documents = moves.flatMap(({ kind, path, convert }) => {
    const value = valueAt(patch, path);
    const converted = value === undefined ? undefined : value === null ? [] : convert(value);
    if (converted) rest = without(rest, path);
    return (converted ?? []).map((fields) => documentOf(kind, fields));
  });
  return [rest, ...joined(documents)].filter((one) => Object.keys(one).length > 0);
}

/** One patch in place of neighbours that set different fields of a document. */
function joined(documents: Mapping[]): Mapping[] {
  return documents.reduce<Mapping[]>((all, next) => {
    const last = all.at(-1) ?? {};
    const shared = Object.keys(next).filter((key) => key in last);
    const fits = last['kind'] === next['kind'] && shared.length === 2 && !isDeletion(last) && !isDeletion(next);
    return fits ? all.with(-1, { ...last, ...next }) : [...all, next];
  }, []);
}

/** Also without the sections that have nothing else, because Talos refuses an empty one, too. */
function without(patch: Mapping, [key = '', ...below]: string[]): Mapping {
  const { [key]: value, ...others } = patch;
  if (value === undefined || (below.length > 0 && !isMapping(value))) return patch;
  const inner = below.length === 0 ? {} : without(mapping(value), below);
  if (inner === value) return patch;
  return Object.keys(inner).length === 0 ? others : { ...patch, [key]: inner };
}
