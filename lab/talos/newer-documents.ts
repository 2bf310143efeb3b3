import { parseAllDocuments, stringify } from 'yaml';
import { atLeast } from './factory/version.js';

/*
 * talosctl validates what the newest Talos reads. The lab adds what an older release does not know, and moves what its machines
 * act on into the main document. The other documents have no effect here.
 */

type Document = Record<string, unknown>;

/** The settings of the main document with the same effect as a document. */
type Settings = (document: Document) => Document;

const base64 = (pem: unknown): string => Buffer.from(String(pem)).toString('base64');

const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

/** A document whose fields have the same names in a section of the main one. `enabled` is `disabled` there. */
function section(path: string, fields: string, switchAt = path): Settings {
  return (document) => ({
    ...Object.fromEntries(fields.split(' ').map((field) => [`${path}.${field}`, document[field]])),
    [`${switchAt}.disabled`]: document['enabled'] === false || undefined,
  });
}

function issuingCa(document: Document): Document {
  return { crt: base64(at(document, 'issuingCA.cert')), key: base64(at(document, 'issuingCA.key')) };
}

/** In the main document, the role implies its label and its taint. */
function withoutRole(values: unknown): Document | undefined {
  const others = Object.entries(values ?? {}).filter(([key]) => key !== CONTROL_PLANE);
  return others.length === 0 ? undefined : Object.fromEntries(others);
}

const SETTINGS: Record<string, Settings> = {
  DiscoveryIdentityConfig: (one) => ({ 'cluster.id': one['clusterID'], 'cluster.secret': one['clusterSecret'] }),
  DiscoveryServiceConfig: () => ({ 'cluster.discovery.enabled': true }),
  EtcdCAConfig: (one) => ({ 'cluster.etcd.ca': issuingCa(one) }),
  EtcdMemberConfig: section('cluster.etcd', 'image extraArgs advertisedSubnets listenSubnets'),
  KubeAPIServerCAConfig: (one) => {
    // A worker has no issuing CA.
    const certificates = [at(one, 'issuingCA.cert') ?? [], one['acceptedCAs'] ?? []].flat();
    const [first, ...others] = certificates.map((pem) => ({ crt: base64(pem) }));
    return {
      'cluster.ca': { ...first, key: base64(at(one, 'issuingCA.key') ?? '') },
      'cluster.acceptedCAs': others.length > 0 ? others : undefined,
    };
  },
  KubeAPIServerConfig: ({ image, extraArgs, certExtraSANs }) => ({
    'cluster.apiServer': { image, extraArgs, certSANs: certExtraSANs },
  }),
  KubeAggregatorCAConfig: (one) => ({ 'cluster.aggregatorCA': issuingCa(one) }),
  KubeClusterConfig: (one) => ({
    'cluster.clusterName': one['clusterName'],
    'cluster.controlPlane.endpoint': one['endpoint'],
  }),
  KubeControllerManagerConfig: section(
    'cluster.controllerManager',
    'image extraArgs env resources',
    'machine.controlPlane.controllerManager',
  ),
  KubeCoreDNSConfig: section('cluster.coreDNS', 'image'),
  KubeEtcdEncryptionConfig: (one) => ({
    'cluster.secretboxEncryptionSecret': at(one, 'config.resources.0.providers.0.secretbox.keys.0.secret'),
  }),
  KubeNetworkConfig: section('cluster.network', 'dnsDomain podSubnets serviceSubnets'),
  KubeNodeConfig: ({ nodeIP, labels, annotations, taints = {} }) => ({
    'machine.kubelet.nodeIP': nodeIP,
    'machine.nodeLabels': withoutRole(labels),
    'machine.nodeAnnotations': annotations,
    'machine.nodeTaints': withoutRole(taints),
    'cluster.allowSchedulingOnControlPlanes': !(CONTROL_PLANE in (taints as Document)),
  }),
  KubeProxyConfig: section('cluster.proxy', 'image extraArgs'),
  KubeSchedulerConfig: section(
    'cluster.scheduler',
    'image extraArgs env resources config',
    'machine.controlPlane.scheduler',
  ),
  KubeServiceAccountConfig: (one) => ({ 'cluster.serviceAccount.key': base64(at(one, 'issuer.privateKey')) }),
  KubeletConfig: (one) => ({
    'machine.kubelet.image': one['image'],
    'machine.kubelet.extraArgs': one['extraArgs'],
    'machine.kubelet.extraConfig': one['config'],
  }),
  SysctlConfig: ({ params }) => ({ 'machine.sysctls': params }),
  // The lab knows only a selector that names a device.
  UnattendedInstallConfig: (one) => ({
    'machine.install.image': at(one, 'installer.image'),
    'machine.install.grubUseUKICmdline': true,
    'machine.install.disk':
      /\/dev\/[\w/-]+/.exec(String(at(one, 'provisioning.diskSelector.match')))?.[0] ?? '/dev/sda',
  }),
};

/** The kinds that Talos 1.13 does not know, by their first letters. */
const SINCE_1_14 =
  /^(BGPInstance|CPU|CRI|Cont|Discovery|DiskSMART|Etc|Filesystem|HTTPProbe|ImageCache|InlineData|KernelModule|Kube(?!Span)|LVM|MacVLAN|NetworkLinkIngress|RAID|Sec|StaticEndpoints|StoragePool|Sys|Udev|Unattended|VXLAN|Veth|VirtualMachine|Workload)/;
/** Of those, the ones that only Talos 1.15 generates. */
const SINCE_1_15 = /^(DiskSMART|Etcd|Workload)/;

/** Fields that Talos 1.14 adds to older kinds. `*` is each entry of a list. */
const NEW_FIELDS: Record<string, string> = {
  DHCPv4Config: 'ignoreRoutes',
  ExistingVolumeConfig: 'trim scrub',
  OOMConfig: 'strictCgroupClassOrdering',
  RawVolumeConfig: 'encryption.allowDiscards',
  ResolverConfig: 'hostDNS nameservers.*.protocol nameservers.*.tlsServerName',
  SwapVolumeConfig: 'encryption.allowDiscards',
  TimeSyncConfig: 'ntp.useNTS',
  UserVolumeConfig: 'trim scrub filesystem.xfs encryption.allowDiscards',
  VolumeConfig: 'trim scrub filesystem mount.disableAccessTime encryption.allowDiscards',
};

function isNewer({ kind, name }: Document): boolean {
  return kind === 'VolumeConfig' ? /^(ETCD|CRI|KUBELET|LOG)$/.test(String(name)) : SINCE_1_14.test(String(kind));
}

function at(value: unknown, path: string): unknown {
  return path.split('.').reduce((inner, key) => (inner as Document | null | undefined)?.[key], value);
}

function documentsIn(text: string): Document[] {
  return parseAllDocuments(text).map((document) => (document.toJS() ?? {}) as Document);
}

/** Why this release cannot decode a configuration that talosctl can; undefined if it can. */
export function whyUnreadable(text: string, version: string): string | undefined {
  if (atLeast(version, 1, 15)) return undefined;
  const readsNewer = atLeast(version, 1, 14);
  const unknown = documentsIn(text).find((one) => (readsNewer ? SINCE_1_15.test(String(one['kind'])) : isNewer(one)));
  if (unknown) return `error decoding document: "${String(unknown['kind'])}" "v1alpha1": not registered`;
  return readsNewer || withoutNewerDocuments(text) === text ? undefined : 'unknown keys found during decoding';
}

/** A newer configuration as Talos 1.13 would have it. The same text if that can read all of it. */
export function withoutNewerDocuments(text: string): string {
  const documents = documentsIn(text);
  const main = documents.find(({ kind }) => kind === undefined) ?? {};
  const has = (wanted: string): boolean => documents.some(({ kind }) => kind === wanted);
  const before = JSON.stringify(documents);
  for (const document of documents) {
    for (const [path, value] of Object.entries(SETTINGS[String(document['kind'])]?.(document) ?? {}))
      set(main, path, value);
    if (document['kind'] === 'ResolverConfig') set(main, 'machine.features.hostDNS', document['hostDNS']);
    for (const path of NEW_FIELDS[String(document['kind'])]?.split(' ') ?? []) remove(document, path.split('.'));
  }
  if (has('KubeNetworkConfig')) set(main, 'cluster.network.cni.name', has('KubeFlannelCNIConfig') ? 'flannel' : 'none');
  const older = documents.filter((document) => !isNewer(document));
  return JSON.stringify(older) === before ? text : older.map((one) => stringify(one, { version: '1.1' })).join('---\n');
}

/** The documents of Talos 1.14 for which it restarts the API server. */
export function apiServerDocuments(text: string): Document[] {
  return documentsIn(text).filter(({ kind }) => /^Kube(APIServer|Admission|Audit|Auth)/.test(String(kind)));
}

function set(document: Document, path: string, value: unknown): void {
  if (value === undefined) return;
  const [key = '', ...rest] = path.split('.');
  if (rest.length === 0) document[key] = value;
  else set((document[key] ??= {}) as Document, rest.join('.'), value);
}

function remove(value: unknown, [key = '', ...rest]: string[]): void {
  if (typeof value !== 'object' || value === null) return;
  if (key === '*') for (const entry of Object.values(value)) remove(entry, rest);
  else if (rest.length > 0) remove((value as Document)[key], rest);
  else delete (value as Document)[key];
}
