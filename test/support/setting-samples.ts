import type { TABLE } from '../../operations/src/methods/settings/table';

/** Patches before and after a change. */
export interface Sample {
  before?: object[];
  after: object[];
  /** Default: a worker. */
  role?: 'controlplane';
}

const machine = (settings: object) => [{ machine: settings }];
const cluster = (settings: object) => [{ cluster: settings }];
const document = (kind: string, fields: object) => [{ apiVersion: 'v1alpha1', kind, ...fields }];
const apiFlags = (extraArgs: object): Sample => ({
  role: 'controlplane',
  after: cluster({ apiServer: { extraArgs } }),
});

export const ENCRYPTION = { provider: 'luks2', keys: [{ slot: 0, nodeID: {} }] };
const provisioning = { diskSelector: { match: '!system_disk' }, maxSize: '10GiB' };
const volume = (name: string, fields: object = {}) => document('UserVolumeConfig', { name, provisioning, ...fields });
const disk = (size: string) =>
  machine({ disks: [{ device: '/dev/sdc', partitions: [{ mountpoint: '/var/mnt/c', size }] }] });
const module = (parameter: string) => machine({ kernel: { modules: [{ name: 'nbd', parameters: [parameter] }] } });
const ipv6 = (address: string) => [
  ...cluster({ network: { serviceSubnets: ['fd00:43::/112'] } }),
  ...machine({ network: { interfaces: [{ interface: 'eth0', dhcp: true, addresses: [address] }] } }),
];
const OWN_UPSTREAMS = machine({ features: { hostDNS: { forwardKubeDNSToHost: false } } });

/** A change for each row of the table of settings. talosctl renders no setting without a row. */
export const SAMPLES: Record<Exclude<keyof typeof TABLE, 'unknown'>, Sample> = {
  subnets: { after: cluster({ network: { dnsDomain: 'home.arpa' } }) },
  masks: {
    role: 'controlplane',
    after: cluster({ controllerManager: { extraArgs: { 'node-cidr-mask-size': '25' } } }),
  },
  cni: {
    role: 'controlplane',
    before: cluster({ network: { cni: { name: 'none' } } }),
    after: cluster({ network: { cni: { name: 'flannel' } } }),
  },
  identity: { after: cluster({ id: 'YW5vdGhlciBjbHVzdGVy' }) },
  storedObjects: apiFlags({ 'etcd-prefix': '/other' }),
  issuer: apiFlags({ 'service-account-issuer': 'https://issuer.example.org' }),
  role: { role: 'controlplane', after: machine({ type: 'worker' }) },
  removedMount: { before: volume('photos'), after: [] },
  otherVolumes: { after: volume('added') },
  dataVolume: { before: volume('photos'), after: volume('photos', { filesystem: { type: 'ext4' } }) },
  partitions: { before: disk('1GB'), after: disk('2GB') },
  movedSystemVolume: {
    before: document('VolumeConfig', { name: 'IMAGECACHE', provisioning }),
    after: document('VolumeConfig', { name: 'IMAGECACHE', provisioning, encryption: ENCRYPTION }),
  },
  systemVolume: {
    after: ['STATE', 'EPHEMERAL'].flatMap((name) => document('VolumeConfig', { name, encryption: ENCRYPTION })),
  },
  openVolume: {
    before: volume('keys', { encryption: ENCRYPTION }),
    after: volume('keys', { encryption: { ...ENCRYPTION, keys: [...ENCRYPTION.keys, { slot: 1, nodeID: {} }] } }),
  },
  bootTasks: { after: machine({ files: [{ op: 'create', path: '/var/note', permissions: 0o644, content: 'a' }] }) },
  services: { role: 'controlplane', after: cluster({ etcd: { extraArgs: { 'election-timeout': '5000' } } }) },
  logins: { after: machine({ registries: { config: { 'registry.example.org': { auth: { username: 'me' } } } } }) },
  loadedModules: { before: module('nbds_max=8'), after: module('nbds_max=16') },
  firstAddress: { before: ipv6('fd00:1::11/64'), after: ipv6('fd00:1::1/64') },
  registration: { after: machine({ kubelet: { registerWithFQDN: true } }) },
  kubeletState: { after: machine({ kubelet: { extraArgs: { 'cpu-manager-policy': 'static' } } }) },
  firewall: { after: document('NetworkDefaultActionConfig', { ingress: 'accept' }) },
  extension: { before: document('ExtensionServiceConfig', { name: 'agent', environment: ['A=b'] }), after: [] },
  upstreams: {
    before: OWN_UPSTREAMS,
    after: [...OWN_UPSTREAMS, ...machine({ network: { nameservers: ['192.0.2.53'] } })],
  },
  pods: { after: machine({ network: { searchDomains: ['home.arpa'] } }) },
  evictingTaints: { role: 'controlplane', after: machine({ nodeTaints: { quiet: 'yes:NoExecute' } }) },
  bootLoader: {
    before: machine({ install: { grubUseUKICmdline: false } }),
    after: machine({ install: { grubUseUKICmdline: true } }),
  },
  labels: { after: machine({ nodeLabels: { rack: 'two' } }) },
  controlPlane: apiFlags({ v: '2' }),
  manifests: {
    role: 'controlplane',
    after: cluster({
      inlineManifests: [{ name: 'a', contents: '{apiVersion: v1, kind: Namespace, metadata: {name: a}}' }],
    }),
  },
  network: { after: document('StaticHostConfig', { name: '192.0.2.9', hostnames: ['nas'] }) },
  machine: { after: machine({ sysctls: { 'vm.max_map_count': '262144' } }) },
};
