import { mapping, valueAt, withValueAt, type Mapping } from '../runtime/values.js';

/*
 * Talos 1.14 moves most settings from the main document to separate documents. Earlier releases refuse those, and so
 * do the Talos provider and the pinned talosctl when they render or validate a configuration.
 */

export const NEW_KINDS: readonly string[] = `BGPInstance CRIBaseRuntimeSpec CRICustomization Container DiscoveryIdentity
  DiscoveryService EtcFile FilesystemScrub FilesystemTrim HTTPProbe ImageCache KernelModule KubeAPIServer KubeAPIServerCA
  KubeAdmissionControl KubeAggregatorCA KubeAuditPolicy KubeAuthentication KubeAuthorizer KubeCluster
  KubeControllerManager KubeCoreDNS KubeCredentialProvider KubeEtcdEncryption KubeExternalManifest KubeFlannelCNI
  KubeInlineManifest KubeNetwork KubeNode KubePrism KubeProxy KubeScheduler KubeServiceAccount KubeStaticPod
  KubeTalosAPIAccess Kubelet LVMLogicalVolume LVMVolumeGroup RAIDArray SecurityProfile Sysctl Sysfs UdevRules
  UnattendedInstall Veth`
  .split(/\s+/)
  .map((kind) => `${kind}Config`);

const NEW_VOLUMES = ['ETCD', 'CRI', 'KUBELET', 'LOG'];
const DISCARDS = 'encryption.allowDiscards';

/** New fields of older kinds. */
const NEW_FIELDS = new Map<unknown, string[]>([
  ['VolumeConfig', ['trim', 'scrub', 'filesystem', 'mount.disableAccessTime', DISCARDS]],
  ['UserVolumeConfig', ['trim', 'scrub', 'filesystem.xfs', DISCARDS]],
  ['ExistingVolumeConfig', ['trim', 'scrub']],
  ['RawVolumeConfig', [DISCARDS]],
  ['SwapVolumeConfig', [DISCARDS]],
  ['DHCPv4Config', ['ignoreRoutes']],
  ['TimeSyncConfig', ['ntp.useNTS']],
  ['OOMConfig', ['strictCgroupClassOrdering']],
]);

/** @param talos like `v1.14.0-rc.1`. */
export function readsNewForm(talos: string): boolean {
  const [major = 0, minor = 0] = talos.replace(/^v/, '').split('.').map(Number);
  return major > 1 || minor >= 14;
}

/** Like `UserVolumeConfig data`. Empty for the main document. */
export function nameOf({ kind, name }: Mapping): string {
  return [kind, name].filter(Boolean).join(' ');
}

export function isNewDocument({ kind, name }: Mapping): boolean {
  return NEW_KINDS.includes(String(kind)) || (kind === 'VolumeConfig' && NEW_VOLUMES.includes(String(name)));
}

/** The paths of the fields that Talos 1.13 cannot read in a document of an older kind. */
export function newFields(document: Mapping): string[][] {
  const paths = (NEW_FIELDS.get(document['kind']) ?? []).map((field) => field.split('.'));
  const isEncrypted = nameServers(document).some((server) => 'protocol' in server || 'tlsServerName' in server);
  return isEncrypted ? [['nameservers']] : paths.filter((path) => valueAt(document, path) !== undefined);
}

function nameServers({ kind, nameservers }: Mapping): Mapping[] {
  return kind === 'ResolverConfig' && Array.isArray(nameservers) ? nameservers.map(mapping) : [];
}

/** Names what Talos 1.13 cannot read in a document. */
export function newParts(document: Mapping): string[] {
  if (isNewDocument(document)) return [nameOf(document)];
  const fields = newFields(document).map((path) => path.join('.').replace('nameservers', 'nameservers.protocol'));
  return fields.map((field) => `${field} of ${nameOf(document)}`);
}

/** What Talos 1.13 can read of these documents. Those without a new part stay the same objects. */
export function withoutNewParts(documents: Mapping[]): Mapping[] {
  const without = (document: Mapping, path: string[]): Mapping => {
    const plain = path[0] === 'nameservers' ? nameServers(document).map(({ address }) => ({ address })) : undefined;
    return withValueAt(document, path, plain) as Mapping;
  };
  return documents.filter((one) => !isNewDocument(one)).map((one) => newFields(one).reduce(without, one));
}
