/**
 * Talos 1.14 moves most settings, and the cluster's identity, from the v1alpha1 document to separate documents. The Talos
 * provider and the pinned talosctl are of 1.13, and refuse these kinds as "not registered".
 */
const SINCE_1_14 = new Set(
  `BGPInstance CRIBaseRuntimeSpec CRICustomization Container DiscoveryIdentity DiscoveryService EtcFile FilesystemScrub
  FilesystemTrim HTTPProbe ImageCache KernelModule KubeAPIServer KubeAPIServerCA KubeAdmissionControl KubeAggregatorCA
  KubeAuditPolicy KubeAuthentication KubeAuthorizer KubeCluster KubeControllerManager KubeCoreDNS KubeCredentialProvider
  KubeEtcdEncryption KubeExternalManifest KubeFlannelCNI KubeInlineManifest KubeNetwork KubeNode KubePrism KubeProxy
  KubeScheduler KubeServiceAccount KubeStaticPod KubeTalosAPIAccess Kubelet LVMLogicalVolume LVMVolumeGroup RAIDArray
  SecurityProfile Sysctl Sysfs UdevRules UnattendedInstall Veth`.split(/\s+/),
);

/** The kinds among these documents that only Talos 1.14 and later know. */
export function newKinds(documents: Record<string, unknown>[]): string[] {
  const kinds = documents.map(({ kind }) => String(kind)).filter((kind) => SINCE_1_14.has(kind.replace(/Config$/, '')));
  return [...new Set(kinds)];
}
