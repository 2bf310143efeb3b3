import * as is from './conditions.js';
import { anotherVolume, growOrMove } from './volumeAdvice.js';

/** When a changed setting takes effect, from the gentlest on, and what a running node therefore needs. */
export const METHODS = {
  'cannot hurt': 'none',
  'at once': 'apply',
  'new pods': 'drain',
  unproven: 'reboot',
  'next boot': 'reboot',
  'new disk': 'replace',
  'new volume': 'refuse',
  'new cluster': 'refuse',
} as const;

export type Effect = keyof typeof METHODS;

export interface SettingRow {
  effect: Effect;
  /** Names of fields, by their parent. A document's kind is the parent of its fields. A field includes what is below it. */
  settings: Record<string, string>;
  /** The row holds only for such a change. */
  when?: is.SettingCondition;
  /** A clause for messages and the manual. */
  because: string;
  /** For a refusal: what to do instead. */
  instead?: (values: is.ChangedValues) => string;
  /**
   * Talos up to 1.13 refuses it while it runs (`CanApplyImmediate`). Never add this to a setting or take it away: it is
   * part of `bootConfiguration`, and existing nodes would get another digest.
   */
  staged?: true;
  /** Talos may restart the API server of a control plane for it. */
  staticPods?: true;
}

const each = (parents: string, fields: string): SettingRow['settings'] =>
  Object.fromEntries(parents.split(' ').map((parent) => [parent, fields]));

const VOLUMES = 'UserVolumeConfig RawVolumeConfig SwapVolumeConfig';
const LAYOUT = 'provisioning encryption';
const OF_DATA = { ...each(VOLUMES, LAYOUT), UserVolumeConfig: `${LAYOUT} volumeType filesystem` };
const OF_MOUNTS = { ExistingVolumeConfig: 'discovery mount', ExternalVolumeConfig: 'filesystemType mount' };
const ALL_OF_DATA = { ...OF_DATA, ...OF_MOUNTS, UserVolumeConfig: `${OF_DATA.UserVolumeConfig} mount` };
const LINK = 'up mtu addresses routes multicast';
const ARRAYS = {
  RAIDArrayConfig: 'level metadata provisioning',
  LVMVolumeGroupConfig: 'provisioning',
  LVMLogicalVolumeConfig: 'type mirrors stripes provisioning',
};
const POD = 'image extraArgs extraVolumes env resources';
const MASKS = {
  'cluster.controllerManager.extraArgs': 'node-cidr-mask-size node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6',
};
const NAME_SERVERS = { 'machine.network': 'nameservers', ResolverConfig: 'nameservers' };

/**
 * Every setting of Talos 1.10 to 1.15. A newer one that has an older form is here in that form (talosForm/places.ts). The
 * facts are from Talos' controllers and its guide "Edit Machine Configuration". The first row that has a changed setting,
 * and whose condition holds, decides.
 */
export const TABLE = {
  subnets: {
    effect: 'new cluster',
    because: 'pods, Services and certificates keep the subnets and the domain that they were created with',
    settings: {
      'cluster.network': 'podSubnets serviceSubnets dnsDomain',
      'cluster.apiServer.extraArgs': 'service-cluster-ip-range',
      'cluster.controllerManager.extraArgs': 'service-cluster-ip-range cluster-cidr',
      'machine.kubelet.extraArgs': 'cluster-domain',
      'machine.kubelet.extraConfig': 'clusterDomain',
    },
  },
  masks: {
    effect: 'new cluster',
    when: is.otherMask,
    because: 'a node keeps the pod subnet that it was given',
    settings: MASKS,
  },
  cni: {
    effect: 'new cluster',
    when: is.otherPodNetwork,
    because: 'running pods stay in the network of the CNI that has started them',
    instead: () => 'migrate by hand: change the CNI and the nodes with talosctl first, and the stack file afterwards.',
    settings: { 'cluster.network.cni': 'name' },
  },
  identity: {
    effect: 'new cluster',
    when: is.replacedValue,
    because: 'certificates, tokens and the Secrets in etcd depend on it',
    settings: {
      machine: 'token ca',
      cluster: 'id secret token ca aggregatorCA serviceAccount aescbcEncryptionSecret secretboxEncryptionSecret',
      'cluster.etcd': 'ca',
    },
  },
  storedObjects: {
    effect: 'new cluster',
    because: 'the API server could no longer find or decrypt what it has stored',
    settings: {
      'cluster.apiServer.extraArgs': 'etcd-prefix etcd-servers encryption-provider-config',
      KubeEtcdEncryptionConfig: 'config',
    },
  },
  issuer: {
    effect: 'new cluster',
    when: is.lostIssuer,
    because: 'the API server would refuse the tokens of running pods, which name its endpoint',
    instead: ({ old }) =>
      `keep their issuer with this patch in talos.patches.controlplane: ${JSON.stringify({ cluster: { apiServer: { extraArgs: is.tokenFlags(old) } } })}`,
    settings: {
      'cluster.controlPlane': 'endpoint',
      'cluster.apiServer.extraArgs': 'service-account-issuer api-audiences',
      KubeServiceAccountConfig: 'accepted',
    },
  },
  role: {
    effect: 'new volume',
    when: is.otherRole,
    because: 'a node keeps its role',
    instead: () => 'remove the node, and add it again.',
    settings: { machine: 'type' },
    staged: true,
  },
  removedMount: {
    effect: 'new pods',
    when: is.removed,
    because: 'Talos unmounts it, which no pod may use by then, and leaves its data on the disk',
    settings: { ...OF_MOUNTS, UserVolumeConfig: ALL_OF_DATA.UserVolumeConfig },
  },
  otherVolumes: {
    effect: 'at once',
    when: is.otherDocument,
    because: 'Talos sets up a new volume, and leaves the data of a removed one on the disk',
    settings: { ...ALL_OF_DATA, ...ARRAYS },
  },
  dataVolume: {
    effect: 'new volume',
    when: is.otherVolume,
    because: 'Talos does not convert an existing volume, and may not mount it after the next boot',
    instead: growOrMove,
    settings: OF_DATA,
  },
  partitions: {
    effect: 'new volume',
    when: is.otherPartitions,
    because: 'Talos partitions only an empty disk',
    instead: anotherVolume,
    settings: { machine: 'disks' },
    staged: true,
  },
  movedSystemVolume: {
    effect: 'new volume',
    when: is.otherVolumeOnFurtherDisk,
    because: 'Talos does not convert an existing volume, and its disk may outlive the VM',
    instead: () => 'remove the node, and add it again with empty disks.',
    settings: { VolumeConfig: LAYOUT },
  },
  systemVolume: {
    effect: 'new disk',
    when: is.otherVolume,
    because: 'Talos encrypts and lays out a volume only when it creates it',
    settings: { VolumeConfig: LAYOUT },
  },
  kubeletState: {
    effect: 'new disk',
    because: 'the kubelet does not start with the state file of another policy, and Talos does not delete it',
    settings: {
      'machine.kubelet.extraArgs': 'cpu-manager-policy memory-manager-policy',
      'machine.kubelet.extraConfig': 'memoryManagerPolicy',
    },
  },
  openVolume: {
    effect: 'next boot',
    because: 'Talos writes keys, grows a volume and sets its options only when it opens it',
    settings: { ...ALL_OF_DATA, VolumeConfig: `${LAYOUT} mount filesystem` },
  },
  bootTasks: {
    effect: 'next boot',
    because: 'Talos reads it when it boots',
    settings: {
      machine: 'files env udev disks systemDiskEncryption baseRuntimeSpecOverrides',
      'machine.features': 'rbac stableHostname apidCheckExtKeyUsage trustdCheckExtKeyUsage diskQuotaSupport',
    },
    staged: true,
  },
  services: {
    effect: 'next boot',
    because: 'running services and pods keep what they have started with',
    settings: {
      '': 'debug',
      // Talos 1.15 would restart etcd at once, so a trial leaves these out.
      'cluster.etcd': 'image extraArgs advertisedSubnets listenSubnets subnet',
      EtcdCAConfig: 'acceptedCAs',
      CPUPartitionConfig: 'init system podruntime kubepods taloscontainers virtualMachines',
      'machine.features': 'kubePrism imageCache',
      // A drain is not enough for these: the pods of DaemonSets would lose their name server.
      'machine.kubelet': 'nodeIP clusterDNS',
      'machine.kubelet.extraArgs': 'cluster-dns',
      'machine.kubelet.extraConfig': 'clusterDNS',
      EnvironmentConfig: 'variables',
      TrustedRootsConfig: 'certificates',
      PCIDriverRebindConfig: 'targetDriver',
      RegistryAuthConfig: 'username password auth identityToken',
      CRICustomizationConfig: 'content',
      KubePrismConfig: 'tlsServerName readinessCheck',
      SecurityProfileConfig: 'workloadIsolation selinuxCategories',
    },
  },
  logins: {
    effect: 'next boot',
    when: is.otherLogin,
    because: 'containerd reads logins when it starts',
    settings: { 'machine.registries': 'config' },
  },
  loadedModules: {
    effect: 'next boot',
    when: is.otherLoadedModule,
    because: 'Talos neither unloads a module nor loads it again',
    settings: { 'machine.kernel': 'modules' },
  },
  firstAddress: {
    effect: 'next boot',
    when: is.lostFirstAddress,
    because: "etcd and the pods on the host's network keep the address that they have started with",
    settings: { 'machine.network': 'interfaces' },
  },
  registration: {
    effect: 'unproven',
    because: 'only a boot shows whether the node still finds its links, disks and images, and joins',
    settings: {
      ...ARRAYS,
      'machine.kubelet': 'registerWithFQDN skipNodeRegistration',
      LinkAliasConfig: 'selector',
      ImageVerificationConfig: 'rules',
      KubeCredentialProviderConfig: 'configFiles',
      StaticEndpointsConfig: 'addresses hostnames',
    },
  },
  firewall: {
    effect: 'unproven',
    because: 'the open connections of etcd and storage hide a closed port until the next boot',
    settings: {
      NetworkDefaultActionConfig: 'ingress',
      NetworkRuleConfig: 'portSelector ingress',
      NetworkLinkIngressConfig: 'destinationAddresses',
    },
  },
  extension: {
    effect: 'unproven',
    when: is.removed,
    because: 'a boot does not end while an extension waits for its configuration',
    settings: { ExtensionServiceConfig: 'configFiles environment' },
  },
  upstreams: {
    effect: 'new pods',
    when: is.withoutHostDns,
    because: 'CoreDNS keeps the name servers that it has started with',
    settings: NAME_SERVERS,
  },
  pods: {
    effect: 'new pods',
    because: 'running pods keep what they have started with',
    settings: {
      'machine.features.hostDNS': 'enabled forwardKubeDNSToHost',
      'machine.network': 'searchDomains disableSearchDomain',
      'machine.kubelet': 'defaultRuntimeSeccompProfileEnabled',
      'machine.kubelet.extraArgs': 'resolv-conf',
      'machine.kubelet.extraConfig': 'resolvConf cpuManagerPolicy',
      ResolverConfig: 'searchDomains',
      // Below what the pods use, the kernel would kill them.
      WorkloadResourceConfig: 'kubepods',
    },
  },
  evictingTaints: {
    effect: 'at once',
    when: is.evicting,
    because: 'Kubernetes evicts running pods',
    settings: { machine: 'nodeTaints' },
  },
  bootLoader: {
    effect: 'at once',
    because: 'the next upgrade in place reads it',
    settings: { 'machine.install': 'grubUseUKICmdline' },
  },
  labels: {
    effect: 'cannot hurt',
    because: 'nothing that runs on the node reads it',
    settings: {
      '': 'version persist',
      machine: 'nodeLabels nodeAnnotations nodeTaints',
      'machine.install': 'disk diskSelector image wipe bootloader extensions extraKernelArgs legacyBIOSSupport',
      'machine.kubelet.extraConfig': 'registerWithTaints',
    },
  },
  controlPlane: {
    effect: 'at once',
    because: 'Talos restarts the pods of the control plane',
    settings: {
      cluster: 'clusterName acceptedCAs',
      'cluster.controlPlane': 'endpoint localAPIServerPort',
      'cluster.apiServer': `${POD} certSANs disablePodSecurityPolicy admissionControl auditPolicy authorizationConfig`,
      'cluster.apiServer.extraArgs': 'service-account-issuer api-audiences',
      'cluster.controllerManager': POD,
      ...MASKS,
      'cluster.scheduler': `${POD} config`,
      'cluster.externalCloudProvider': 'enabled manifests',
      KubeAPIServerConfig: 'startupProbes',
      KubeAuthenticationConfig: 'configuration',
      KubeAuthenticationWebhookConfig: 'kubeconfig version cacheTTL',
      KubeAuthorizerConfig: 'type webhook kubeconfig',
      KubeAggregatorCAConfig: 'acceptedCAs',
      KubeServiceAccountConfig: 'accepted',
    },
    staticPods: true,
  },
  manifests: {
    effect: 'at once',
    because: 'Talos creates the objects that are missing in Kubernetes',
    settings: {
      cluster: 'extraManifests extraManifestHeaders inlineManifests',
      'cluster.network.cni': 'name urls flannel',
      'cluster.proxy': 'disabled image mode extraArgs',
      'cluster.coreDNS': 'disabled image',
      KubeExternalManifestConfig: 'url headers',
      KubeFlannelCNIConfig:
        'backendType backendPort backendMTU backendExtraConfig resources kubeNetworkPoliciesArgs healthzPort',
      KubeProxyConfig: 'config resources',
    },
  },
  network: {
    effect: 'at once',
    because: 'Talos changes the network while it runs',
    settings: {
      ...NAME_SERVERS,
      'machine.network': 'hostname interfaces nameservers extraHostEntries kubespan',
      'machine.features.hostDNS': 'resolveMemberNames logLevel',
      ...each('DHCPv4Config DHCPv6Config', 'routeMetric ignoreHostname ignoreRoutes clientIdentifier duidRaw'),
      LinkConfig: LINK,
      DummyLinkConfig: `${LINK} hardwareAddr`,
      VethConfig: `${LINK} peer`,
      BGPInstanceConfig:
        'vrf localASN routerID routeSource advertise multipath maxPaths installRoutes importRoutes neighbors',
      HTTPProbeConfig: 'interval failureThreshold url timeout',
      VLANConfig: `${LINK} vlanID vlanMode parent`,
      MacVLANConfig: `${LINK} hardwareAddr mode parent`,
      VXLANConfig: `${LINK} hardwareAddr id local group parent port learning`,
      BridgeConfig: `${LINK} hardwareAddr links stp vlan`,
      VRFConfig: `${LINK} hardwareAddr links table`,
      WireguardConfig: `${LINK} privateKey listenPort firewallMark peers`,
      BondConfig: `${LINK} hardwareAddr links bondMode miimon updelay downdelay useCarrier xmitHashPolicy arpInterval
        arpIpTargets nsIp6Targets arpValidate arpAllTargets lacpRate failOverMac adSelect adActorSysPrio adUserPortKey
        adLACPActive primaryReselect resendIGMP minLinks lpInterval packetsPerSlave numPeerNotif tlbLogicalLb
        allSlavesActive peerNotifDelay missedMax primary`,
      EthernetConfig: 'features rings channels wakeOnLan selector flowControl',
      Layer2VIPConfig: 'link',
      HCloudVIPConfig: 'link apiToken',
      BlackholeRouteConfig: 'metric',
      RoutingRuleConfig: 'src dst table action iifName oifName fwMark fwMask',
      TCPProbeConfig: 'interval failureThreshold endpoint timeout',
      HostnameConfig: 'auto hostname',
      StaticHostConfig: 'hostnames',
      KubeSpanConfig: 'enabled advertiseKubernetesNetworks allowDownPeerBypass harvestExtraEndpoints mtu filters',
      // Talos' schema has the shorter name.
      ...each('KubeSpanEndpointsConfig KubeSpanEndpoints', 'extraAnnouncedEndpoints'),
      SideroLinkConfig: 'apiUrl uniqueToken',
    },
  },
  machine: {
    effect: 'at once',
    because: 'Talos sets it, or restarts the service that reads it',
    settings: {
      machine: 'acceptedCAs certSANs pods sysctls sysfs seccompProfiles time',
      'machine.controlPlane': 'controllerManager scheduler',
      'machine.kubelet': 'image extraArgs extraMounts extraConfig credentialProviderConfig disableManifestsDirectory',
      'machine.features': 'kubernetesTalosAPIAccess nodeAddressSortAlgorithm',
      'machine.registries': 'mirrors config',
      'machine.kernel': 'modules',
      'machine.logging': 'destinations',
      cluster: 'allowSchedulingOnControlPlanes allowSchedulingOnMasters',
      'cluster.discovery': 'enabled registries',
      'cluster.adminKubeconfig': 'certLifetime',
      RegistryMirrorConfig: 'endpoints skipFallback',
      RegistryTLSConfig: 'clientIdentity ca insecureSkipVerify',
      TimeSyncConfig: 'enabled bootTimeout ntp ptp',
      ExtensionServiceConfig: 'configFiles environment',
      EventSinkConfig: 'endpoint',
      KmsgLogConfig: 'url extraTags',
      WatchdogTimerConfig: 'device timeout',
      OOMConfig: 'triggerExpression cgroupRankingExpression strictCgroupClassOrdering sampleInterval',
      ZswapConfig: 'maxPoolPercent shrinkerEnabled',
      ...each('FilesystemScrubConfig DiskSMARTConfig', 'interval'),
      FilesystemTrimConfig: 'interval chunkSize chunkDelay minLength',
      InlineDataVolumeConfig: 'secret files',
      SeccompProfileConfig: 'profile',
      SecurityProfileConfig: 'ignoreCtrlAltDelete',
      CPUScalingConfig: 'selector governor energyPerformancePreference minFrequencyKhz maxFrequencyKhz',
      WorkloadResourceConfig: 'reserved taloscontainers virtualMachines',
      ...each('VolumeConfig UserVolumeConfig ExistingVolumeConfig', 'trim scrub'),
      EtcFileConfig: 'mode contents',
      DiscoveryServiceConfig: 'endpoint',
      ContainerConfig: `image entrypoint args workingDir runAs environment mounts security network resources dependsOn
        devices lifecycle`,
    },
  },
  unknown: { effect: 'unproven', because: 'prox-ops does not know when it takes effect', settings: {} },
} satisfies Record<string, SettingRow>;

/** Like `machine.kubelet.image` and `VolumeConfig.encryption`. */
export function settingsOfRow({ settings }: SettingRow): string[] {
  return Object.entries(settings).flatMap(([parent, fields]) =>
    fields.split(/\s+/).map((field) => (parent === '' ? field : `${parent}.${field}`)),
  );
}

const ROWS = Object.values<SettingRow>(TABLE).flatMap((row) => settingsOfRow(row).map((setting) => ({ setting, row })));

export function rowsOf(name: string): SettingRow[] {
  return ROWS.filter(({ setting }) => setting === name).map(({ row }) => row);
}

export function rowsBelow(name: string): SettingRow[] {
  return ROWS.filter(({ setting }) => setting.startsWith(`${name}.`)).map(({ row }) => row);
}

/** Whether a running Talos refuses a change at this path of its main document. It refuses what it does not know as safe. */
export function isStaged(path: string[]): boolean {
  const name = path.slice(0, path[0] !== 'machine' ? 1 : path[1] === 'features' ? 3 : 2).join('.');
  return [...rowsOf(name), ...rowsBelow(name)].every(({ staged }) => staged);
}
