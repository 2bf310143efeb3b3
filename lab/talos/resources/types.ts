/** A resource type, as clients need it to find and print resources. */
export interface ResourceType {
  /** MachineStatuses.runtime.talos.dev */
  type: string;
  namespace: string;
  /** MachineStatus */
  display: string;
  /** Aliases in addition to those derived from the type. */
  aliases: string[];
  columns: [name: string, path: string][];
  /** Protobuf message of the spec, for types that clients decode. For all others, clients print the YAML. */
  message?: string;
  /** Contains secrets: only administrators may read it. */
  sensitive?: boolean;
  /** The minor release of Talos that introduced it. */
  since?: number;
}

const type = (
  name: string,
  namespace: string,
  display: string,
  aliases: string[],
  columns: ResourceType['columns'],
  message?: string,
): ResourceType => ({
  type: name,
  namespace,
  display,
  aliases,
  columns,
  ...(message === undefined ? {} : { message }),
});

/** The resource types of the lab's machines, with the same columns and aliases as in Talos. */
export const TYPES = {
  definition: type(
    'ResourceDefinitions.meta.cosi.dev',
    'meta',
    'ResourceDefinition',
    ['api-resources'],
    [['Aliases', '{.aliases[:]}']],
    'resources.ResourceDefinitionSpec',
  ),
  machineConfig: {
    ...type('MachineConfigs.config.talos.dev', 'config', 'MachineConfig', [], []),
    sensitive: true,
  },
  machineStatus: type(
    'MachineStatuses.runtime.talos.dev',
    'runtime',
    'MachineStatus',
    [],
    [
      ['Stage', '{.stage}'],
      ['Ready', '{.status.ready}'],
    ],
    'resources.MachineStatusSpec',
  ),
  security: type('SecurityStates.talos.dev', 'runtime', 'SecurityState', [], [['SecureBoot', '{.secureBoot}']]),
  platform: type('PlatformMetadatas.talos.dev', 'runtime', 'PlatformMetadata', [], [['Platform', '{.platform}']]),
  extension: type(
    'ExtensionStatuses.runtime.talos.dev',
    'runtime',
    'ExtensionStatus',
    ['extensions'],
    [
      ['Name', '{.metadata.name}'],
      ['Version', '{.metadata.version}'],
    ],
    'resources.ExtensionLayer',
  ),
  kernelParam: type(
    'KernelParamStatuses.runtime.talos.dev',
    'runtime',
    'KernelParamStatus',
    ['sysctls', 'kernelparameters', 'kernelparams'],
    [
      ['Current', '{.current}'],
      ['Default', '{.default}'],
      ['Unsupported', '{.unsupported}'],
    ],
  ),
  diagnostic: type('Diagnostics.runtime.talos.dev', 'runtime', 'Diagnostic', [], [['Message', '{.message}']]),
  service: type(
    'Services.v1alpha1.talos.dev',
    'runtime',
    'Service',
    ['svc'],
    [
      ['Running', '{.running}'],
      ['Healthy', '{.healthy}'],
      ['Health Unknown', '{.unknown}'],
    ],
  ),
  etcdMembership: {
    ...type(
      'EtcdMembershipStatuses.etcd.talos.dev',
      'etcd',
      'EtcdMembershipStatus',
      [],
      [
        ['Phase', '{.phase}'],
        ['Member ID', '{.memberID}'],
        ['Error', '{.error}'],
      ],
    ),
    since: 15,
  },
  hostname: type(
    'HostnameStatuses.net.talos.dev',
    'network',
    'HostnameStatus',
    ['hostname'],
    [
      ['Hostname', '{.hostname}'],
      ['Domainname', '{.domainname}'],
    ],
    'resources.HostnameStatusSpec',
  ),
  nodename: type(
    'Nodenames.kubernetes.talos.dev',
    'k8s',
    'Nodename',
    [],
    [['Nodename', '{.nodename}']],
    'resources.NodenameSpec',
  ),
  staticPod: type('StaticPods.kubernetes.talos.dev', 'k8s', 'StaticPod', [], []),
  staticPodStatus: type(
    'StaticPodStatuses.kubernetes.talos.dev',
    'k8s',
    'StaticPodStatus',
    ['podstatus'],
    [['Ready', '{.conditions[?(@.type=="Ready")].status}']],
  ),
  manifest: type('Manifests.kubernetes.talos.dev', 'controlplane', 'Manifest', [], []),
  address: type(
    'AddressStatuses.net.talos.dev',
    'network',
    'AddressStatus',
    ['address', 'addresses'],
    [
      ['Address', '{.address}'],
      ['Link', '{.linkName}'],
    ],
  ),
  addressSpec: type('AddressSpecs.net.talos.dev', 'network', 'AddressSpec', [], []),
  route: type(
    'RouteStatuses.net.talos.dev',
    'network',
    'RouteStatus',
    ['route', 'routes'],
    [['Gateway', '{.gateway}']],
  ),
  resolver: type(
    'ResolverStatuses.net.talos.dev',
    'network',
    'ResolverStatus',
    ['resolvers'],
    [['Resolvers', '{.dnsServers}']],
  ),
  link: type(
    'LinkStatuses.net.talos.dev',
    'network',
    'LinkStatus',
    ['link', 'links'],
    [
      ['Alias', '{.alias}'],
      ['Type', '{.type}'],
      ['Kind', '{.kind}'],
      ['Hw Addr', '{.hardwareAddr}'],
      ['Oper State', '{.operationalState}'],
      ['Link State', '{.linkState}'],
    ],
  ),
  member: type(
    'Members.cluster.talos.dev',
    'cluster',
    'Member',
    [],
    [
      ['Hostname', '{.hostname}'],
      ['Machine Type', '{.machineType}'],
      ['OS', '{.operatingSystem}'],
      ['Addresses', '{.addresses}'],
    ],
  ),
  system: type(
    'SystemInformations.hardware.talos.dev',
    'hardware',
    'SystemInformation',
    [],
    [
      ['Manufacturer', '{.manufacturer}'],
      ['ProductName', '{.productName}'],
      ['UUID', '{.uuid}'],
    ],
    'resources.SystemInformationSpec',
  ),
  volume: type(
    'VolumeStatuses.block.talos.dev',
    'runtime',
    'VolumeStatus',
    [],
    [
      ['Type', '{.type}'],
      ['Phase', '{.phase}'],
      ['Location', '{.location}'],
      ['Size', '{.prettySize}'],
    ],
    'resources.VolumeStatusSpec',
  ),
  mount: type(
    'MountStatuses.block.talos.dev',
    'runtime',
    'MountStatus',
    [],
    [
      ['Source', '{.source}'],
      ['Target', '{.target}'],
    ],
  ),
  disk: type(
    'Disks.block.talos.dev',
    'runtime',
    'Disk',
    [],
    [
      ['Size', '{.pretty_size}'],
      ['Read Only', '{.readonly}'],
      ['Transport', '{.transport}'],
      ['Rotational', '{.rotational}'],
      ['WWID', '{.wwid}'],
      ['Model', '{.model}'],
      ['Serial', '{.serial}'],
    ],
    'resources.DiskSpec',
  ),
  discovered: type(
    'DiscoveredVolumes.block.talos.dev',
    'runtime',
    'DiscoveredVolume',
    [],
    [
      ['Type', '{.type}'],
      ['Size', '{.size}'],
      ['Discovered', '{.name}'],
      ['Label', '{.label}'],
      ['PartitionLabel', '{.partitionLabel}'],
    ],
  ),
} satisfies Record<string, ResourceType>;

/** The spec of a ResourceDefinition. Derives the aliases from the type, like COSI. */
export function definitionSpec({ type, namespace, display, aliases, columns }: ResourceType) {
  const [name = '', ...suffix] = type.split('.');
  const plural = name.toLowerCase();
  const capitals = name.replaceAll(/[^A-Z]/g, '');
  const short = capitals.length > 1 ? [capitals.toLowerCase()] : [];
  const shortPlural = short.length > 0 && !capitals.endsWith('S') ? [`${short[0]}s`] : [];
  const names = [...aliases, display.toLowerCase(), ...short, ...shortPlural];
  const dotted = suffix.slice(0, -1).map((_, index) => [plural, ...suffix.slice(0, index + 1)].join('.'));
  return { type, display, namespace, aliases: names, allAliases: [plural, ...dotted, ...names], columns };
}
