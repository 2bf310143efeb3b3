import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../support/stack-files';

/** Texts in a stack file and their replacements. `$&` is the text itself. */
type Edit = Record<string, string>;

const appended = (section: string): Edit => ({ 'address: 10.0.0.2}': `$&\n  prox-ops:${section}` });
const rollout = (keys: string): Edit => appended(`rollout: {${keys}}`);
const gitops = (keys: string): Edit => appended(`gitops: {${keys}}`);
const window = (cron: string, duration: string, timeZone: string): Edit =>
  rollout(`windows: [{cron: '${cron}', duration: ${duration}, timeZone: ${timeZone}}]`);
const runners = (pin: string, keys = '', after = ''): Edit =>
  appended(`automation:
    runners:
      configUrl: https://git.example.org/example/cluster
      image: registry.example.org/runner${pin}${keys}
      secretStore: {name: vault}
      secretKey: cluster/app${after}`);
const ipv6 = (keys: string): Edit => ({ 'gateway: 10.0.0.254': `ipv6: {${keys}}, $&` });
const inCluster = (key: string): Edit => ({ 'timeServers: [10.0.0.254]': `$&,\n     ${key}` });
const secondHost = (name: string, bridge: string, storages: string): Edit => ({
  'bridge: vmbr0': `  - {name: ${name}, memory: 16384, cores: 8, bridges: [${bridge}], storages: [${storages}]}\n    $&`,
});

const DIGEST = `@sha256:${'0'.repeat(64)}`;
const ON_THOR = { 'vmId: 102, host: odin': 'vmId: 102, host: thor' };
const TRUNK = { 'bridge: vmbr0': '$&\n    trunkBridge: vmbr0' };
const IOT = { 'prox-ops:nodes:': 'prox-ops:networks:\n    iot: {vlan: 62, subnet: 10.0.62.0/24}\n  $&' };
const GPU_HOST = { 'local]': '$&, pci: [odin-gpu]' };
const NVIDIA = {
  'gpu: [': '$&siderolabs/nonfree-kmod-nvidia-production, siderolabs/nvidia-container-toolkit-production',
};
const DISK_WITHOUT_DRBD = {
  'siderolabs/drbd': 'siderolabs/qemu-guest-agent',
  'memory: 8192, disk: 20': '$&, dataDisk: 50',
};

/** What makes `fixtures/valid/brief.yaml` invalid. */
const EDITS: Record<string, Edit> = {
  'active-slot-empty': { 'active: a': 'active: b' },
  'address-is-broadcast': { 'address: 10.0.0.2': '$&55' },
  'address-is-gateway': { 'address: 10.0.0.2': '$&54' },
  'address-is-vip': { 'address: 10.0.0.2': 'address: 10.0.0.9' },
  'address-of-proxmox': { 'address: 10.0.0.2': '$&50' },
  'address-outside-subnet': { 'address: 10.0.0.2': 'address: 10.0.1.2' },
  'address-twice': { 'address: 10.0.0.2': 'address: 10.0.0.1' },
  'alias-without-anchor': { 'endpoint: https://10.0.0.250:8006': 'endpoint: *pve' },
  'bridge-missing-on-host': { ...secondHost('thor', 'vmbr1', 'ceph, local'), ...ON_THOR },
  'bridge-name-too-long': { 'bridges: [vmbr0': '$&, storage-network-2' },
  'bridge-unknown': { 'bridge: vmbr0': 'bridge: vmbr9' },
  'certificate-not-pem': { 'endpoint: https://10.0.0.250:8006': '$&\n    certificate: 00:11:22' },
  'cilium-chart-repository': {
    'address: 10.0.0.2}': "$&\n  prox-ops:cilium: {chart: 'https://charts.example.org/'}",
    'timeServers: [10.0.0.254]': '$&, cni: cilium',
  },
  'cilium-chart-unpinned': {
    'address: 10.0.0.2}': "$&\n  prox-ops:cilium: {chart: 'oci://registry.example.org/charts/cilium'}",
    'timeServers: [10.0.0.254]': '$&, cni: cilium',
  },
  'cilium-without-chart': { 'timeServers: [10.0.0.254]': '$&, cni: cilium' },
  'contract-newer-than-release': { 'prox-ops:talos:': '$&\n    contract: v1.12', 'talos: v1.12.4': 'talos: v1.11.3' },
  'control-planes-even': {
    'address: 10.0.0.2}': '$&\n    ctrl-2: {role: controlplane, vmId: 103, host: odin, address: 10.0.0.3}',
  },
  'cores-over-host': { 'address: 10.0.0.2': '$&, hardware: {cores: 6, sockets: 2}' },
  'cpu-type-too-old': { 'b: 9010}': '$&\n    cpuType: kvm64' },
  'cpu-type-unknown': { 'b: 9010}': '$&\n    cpuType: Xeon' },
  'data-disk-locked-to-state': {
    'gpu: []}':
      '$&\n    patches: {worker: [{apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}, lockToState: true}]}}]}',
    ...DISK_WITHOUT_DRBD,
  },
  'data-disk-with-ephemeral': {
    'gpu: []}':
      "$&\n    patches: {worker: [{apiVersion: v1alpha1, kind: VolumeConfig, name: EPHEMERAL, provisioning: {diskSelector: {match: disk.serial == 'data'}}}]}",
    ...DISK_WITHOUT_DRBD,
  },
  'dhcp-without-mac': { 'gateway: 10.0.0.254': 'dhcp: true, $&', 'address: 10.0.0.1': "$&, mac: 'BC:24:11:00:00:01'" },
  'duplicate-key': { 'address: 10.0.0.2}': '$&\n    work-1: {role: worker, vmId: 103, host: odin, address: 10.0.0.3}' },
  'endpoint-without-tls': { 'endpoint: https://10.0.0.250:8006': 'endpoint: http://10.0.0.250:8006' },
  'expendable-volume-without-namespace': rollout('expendableVolumes: [db-0]'),
  'gateway-is-network': { 'gateway: 10.0.0.254': 'gateway: 10.0.0.0' },
  'gateway-outside-subnet': { 'gateway: 10.0.0.254': 'gateway: 10.0.1.254' },
  'gitops-https-with-known-hosts': gitops(
    "tool: flux, repository: 'https://git.example.org/home', path: apps, knownHosts: 'git.example.org ssh-ed25519 AAAA'",
  ),
  'gitops-path-outside': gitops("tool: flux, repository: 'https://git.example.org/home', path: ../apps"),
  'gitops-repository-over-http': gitops("tool: argocd, repository: 'http://git.example.org/home', path: apps"),
  'gitops-ssh-without-known-hosts': gitops(
    "tool: flux, repository: 'ssh://git@git.example.org:2222/you/home', path: apps",
  ),
  'gpu-toolkit-of-other-branch': {
    ...GPU_HOST,
    'gpu: [': '$&siderolabs/nonfree-kmod-nvidia-production, siderolabs/nvidia-container-toolkit-lts',
    'address: 10.0.0.2': '$&, variant: gpu, pci: [odin-gpu]',
  },
  'gpu-without-drivers': { ...GPU_HOST, 'address: 10.0.0.2': '$&, variant: gpu, pci: [odin-gpu]' },
  'gpu-without-mapping': { ...NVIDIA, 'address: 10.0.0.2': '$&, variant: gpu' },
  'health-timeouts-contradict': {
    'prox-ops:nodes:':
      'prox-ops:rollout: {healthTimeout: 60, healthCheckTimeout: 30, healthPasses: 2, healthTries: 2}\n  $&',
  },
  'host-devices-without-linstor': { 'prox-ops:nodes:': 'prox-ops:addons: {linstorHostDevices: [/dev/sdb]}\n  $&' },
  'host-name-invalid': secondHost('thor_2', 'vmbr0', 'ceph, local'),
  'host-twice': secondHost('odin', 'vmbr0', 'ceph, local'),
  'host-unknown': { 'vmId: 102, host: odin': 'vmId: 102, host: loki' },
  'ipv6-gateway-outside': ipv6(
    "subnet: 'fd00:1::/64', gateway: 'fd00:2::1', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112'",
  ),
  'ipv6-networks-overlap': ipv6("subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:42::/112'"),
  'ipv6-pods-without-room': ipv6("subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/64', serviceSubnet: 'fd00:43::/112'"),
  'ipv6-services-too-large': ipv6("subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/64'"),
  'ipv6-subnet-not-64': ipv6("subnet: 'fd00:1::/56', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112'"),
  'key-in-other-namespace': { 'prox-ops:nodes:': 'kubernetes:kubeconfig: LS0tLS1CRUdJTiBQUklWQVRFIEtFWS0tLS0t\n  $&' },
  'kubernetes-outside-range': { 'kubernetes: v1.34.1': 'kubernetes: v1.36.0' },
  'kubernetes-skips-minors': { 'kubernetes: v1.34.1': 'kubernetes: v1.32.1}, b: {talos: v1.12.4, $&' },
  'label-key-invalid': { 'address: 10.0.0.2': '$&, labels: {"gpu model": "a2000"}' },
  'label-node-role': { 'address: 10.0.0.2': '$&, labels: {node-role.kubernetes.io/storage: ""}' },
  'label-not-quoted': { 'address: 10.0.0.2': '$&, labels: {example.org/fast: 1.10}' },
  'label-value-invalid': { 'address: 10.0.0.2': '$&, labels: {model: "rtx a2000"}' },
  'linstor-too-few-satellites': {
    'prox-ops:nodes:': 'prox-ops:linstor: {placeCount: 3}\n  $&',
    'address: 10.0.0.2}': '$&\n    work-2: {role: worker, vmId: 103, host: odin, address: 10.0.0.3}',
    'memory: 16384': 'memory: 65536',
    'memory: 8192, disk: 20': '$&, dataDisk: 50',
  },
  'linstor-without-data-disk': { 'prox-ops:nodes:': 'prox-ops:linstor: {}\n  $&' },
  'linstor-without-drbd': {
    'prox-ops:nodes:': 'prox-ops:linstor: {placeCount: 1, guardEnabled: false}\n  $&',
    ...DISK_WITHOUT_DRBD,
  },
  'mac-of-a-group': { 'address: 10.0.0.2': '$&, mac: "01:24:11:00:00:01"' },
  'mac-twice': {
    'address: 10.0.0.1': '$&, mac: "BC:24:11:00:00:01"',
    'address: 10.0.0.2': '$&, mac: "BC:24:11:00:00:01"',
  },
  'memory-over-host': { 'address: 10.0.0.2': '$&, hardware: {memory: 32768}' },
  'memory-sum-over-host': {
    'address: 10.0.0.2}': '$&\n    work-2: {role: worker, vmId: 103, host: odin, address: 10.0.0.3}',
  },
  'missing-key': { 'vip: 10.0.0.9, subnet: 10.0.0.0/24': 'vip: 10.0.0.9' },
  'missing-section': { '\n  prox-ops:talos:\n    extensions: {standard: [siderolabs/drbd], gpu: []}': '' },
  'name-of-a-template': { 'work-1: {role: worker': 'talos-v1-12-4-standard-odin: {role: worker' },
  'network-address-outside': { ...TRUNK, ...IOT, 'address: 10.0.0.2': '$&, networks: {iot: 10.0.63.2/24}' },
  'network-address-twice': {
    ...TRUNK,
    ...IOT,
    'address: 10.0.0.1': '$&, networks: {iot: 10.0.62.2/24}',
    'address: 10.0.0.2': '$&, networks: {iot: 10.0.62.2/24}',
  },
  'network-prefix-differs': { ...TRUNK, ...IOT, 'address: 10.0.0.2': '$&, networks: {iot: 10.0.62.2/16}' },
  'network-undeclared': { ...TRUNK, ...IOT, 'address: 10.0.0.2': '$&, networks: {guest: 10.0.90.2/24}' },
  'networks-overlap': { 'prox-ops:nodes:': 'prox-ops:networks:\n    iot: {vlan: 62, subnet: 10.0.0.128/25}\n  $&' },
  'no-namespace': { 'prox-ops:nodes:': 'networks: {}\n  $&' },
  'node-in-template-slot': { 'vmId: 102': 'vmId: 9001' },
  'node-name-not-dns': { 'work-1: {role: worker': 'Work_1: {role: worker' },
  'node-slot-empty': { 'address: 10.0.0.2': '$&, release: b' },
  'non-breaking-space': { 'timeServers: [10.0.0.254]': 'timeServers:\u00a0[10.0.0.254]' },
  'not-yaml': { 'b: 9010}': 'b: 9010' },
  'number-too-small': { 'memory: 8192': 'memory: 256' },
  'pci-mapping-name-invalid': { 'local]': '$&, pci: [gpu.0]' },
  'pci-not-on-host': { ...GPU_HOST, ...NVIDIA, 'address: 10.0.0.2': '$&, variant: gpu, pci: [thor-gpu]' },
  'pci-twice': {
    ...GPU_HOST,
    ...NVIDIA,
    'address: 10.0.0.1': '$&, variant: gpu, pci: [odin-gpu]',
    'address: 10.0.0.2': '$&, variant: gpu, pci: [odin-gpu]',
  },
  'pod-subnet-too-small': inCluster('podSubnets: [10.42.0.0/24]'),
  'pods-overlap-services': inCluster('podSubnets: [10.42.0.0/15]'),
  'probe-image-without-tag': {
    'prox-ops:nodes:': 'prox-ops:rollout: {probeImage: registry.example.net/agnhost}\n  $&',
  },
  'runner-alone': runners(DIGEST, '\n      minimum: 1'),
  'runner-image-unpinned': runners(':v1'),
  'runners-over-maximum': runners(DIGEST, '\n      minimum: 4\n      maximum: 3'),
  'runners-without-driver-access': runners(DIGEST, '', '\n  prox-ops:addons: {driverAccess: false}'),
  'safe-driver-with-a-path': rollout('safeDrivers: [csi/disk]'),
  'service-subnet-too-large': inCluster('serviceSubnets: [11.0.0.0/8]'),
  'storage-missing-on-host': { ...secondHost('thor', 'vmbr0', 'local'), ...ON_THOR },
  'storage-name-invalid': { 'ceph, local': '$&, data disks' },
  'storage-unknown': { 'storage: ceph': '$&fs' },
  'subnet-with-host-bits': { 'subnet: 10.0.0.0/24': 'subnet: 10.0.0.1/24' },
  'suspend-flux-name': rollout('suspendFlux: [my apps]'),
  'merge-conflict': { '    bridge: vmbr0': '<<<<<<< HEAD\n$&\n=======\n    bridge: vmbr1\n>>>>>>> main' },
  'tab-as-indentation': { '    bridge: vmbr0': '\t\tbridge: vmbr0' },
  'tag-of-the-program': { 'address: 10.0.0.2': '$&, tags: [template]' },
  'pack-with-absolute-path': appended('policyPacks: [/home/ada/policies]'),
  'tag-twice': { 'address: 10.0.0.2': '$&, tags: [backup, backup]' },
  'taint-key-invalid': { 'address: 10.0.0.2': '$&, taints: {-dedicated: "gpu:NoSchedule"}' },
  'taint-without-effect': { 'address: 10.0.0.2': '$&, taints: {dedicated: gpu}' },
  'talos-too-old': { 'talos: v1.12.4, kubernetes: v1.34.1': 'talos: v1.9.6, kubernetes: v1.32.0' },
  'talos-unknown': { 'talos: v1.12.4': 'talos: v1.99.0' },
  'template-slots-overlap': { 'b: 9010': 'b: 9001' },
  'token-elsewhere': {
    'prox-ops:nodes:':
      "prox-ops:rollout: {snapshotDirectory: 'prox-ops@pve!ci=00000000-0000-0000-0000-000000000000'}\n  $&",
  },
  'token-in-plain-text': {
    'prox-ops:nodes:': 'prox-ops:proxmoxToken: prox-ops@pve!ci=00000000-0000-0000-0000-000000000000\n  $&',
  },
  'too-many-aliases': {
    'name: small':
      'name: [&a [x], &b [*a, *a, *a, *a, *a, *a, *a, *a, *a, *a, *a, *a], &c [*b, *b, *b, *b, *b, *b, *b, *b, *b, *b, *b, *b], [*c, *c, *c, *c, *c, *c, *c, *c, *c, *c, *c, *c]]',
  },
  'trunk-without-trunk-bridge': { 'address: 10.0.0.2': '$&, trunk: {vlans: [62]}' },
  'two-pod-subnets': inCluster('podSubnets: [10.42.0.0/16, 10.44.0.0/16]'),
  'unknown-key-of-host': { 'local]': '$&, pcis: [odin-gpu]' },
  'unknown-key-of-node': { 'address: 10.0.0.2': '$&, adress: 10.0.0.2' },
  'unknown-key-of-override': { 'address: 10.0.0.2': '$&, hardware: {turbo: 2}' },
  'unknown-key': { 'imageStorage: local': '$&\n    storrage: local' },
  'unknown-namespace': { 'prox-ops:nodes:': 'proxops:networks: {}\n  $&' },
  'unknown-section': { 'prox-ops:nodes:': 'prox-ops:rolout: {drainTimeout: 60}\n  $&' },
  'unknown-top-key': { 'config:': 'encryptionsalr: v1:AAAAAAAAAAA=:v1:AAAAAAAAAAAAAAAA:AAAA\n$&' },
  'version-not-pinned': { 'talos: v1.12.4': 'talos: latest' },
  'vip-outside-subnet': { 'vip: 10.0.0.9': 'vip: 10.0.9.9' },
  'vlan-of-the-cluster-twice': {
    ...TRUNK,
    'prox-ops:nodes:': 'prox-ops:networks: {iot: {vlan: 62, subnet: 10.0.62.0/24}}\n  $&',
    'gateway: 10.0.0.254': 'vlan: 62, $&',
  },
  'vlan-twice': {
    'prox-ops:nodes:':
      'prox-ops:networks:\n    iot: {vlan: 62, subnet: 10.0.62.0/24}\n    dmz: {vlan: 62, subnet: 10.0.81.0/24}\n  $&',
  },
  'vlan-without-trunk-bridge': { ...IOT, 'address: 10.0.0.2': '$&, networks: {iot: 10.0.62.2/24}' },
  'vm-id-twice': { 'vmId: 102': 'vmId: 101' },
  'webhook-in-plain-text': { 'prox-ops:nodes:': 'prox-ops:webhook: somewhere\n  $&' },
  'silences-nowhere': rollout('silences: {labels: [node]}'),
  'silences-of-nothing': rollout('silences: {service: a/b, labels: []}'),
  'silences-service': rollout('silences: {service: alertmanager}'),
  'window-cron-hour': window('0 25 * * SUN', '4h', 'UTC'),
  'window-cron-never': window('0 2 30 2 *', '4h', 'UTC'),
  'window-cron-seconds': window('0 0 2 * * SUN', '4h', 'UTC'),
  'window-hours-as-number': window('0 2 * * SUN', '4', 'UTC'),
  'window-zone': window('0 2 * * SUN', '4h', 'Berlin'),
  'wrong-type-list': { 'nameservers: [10.0.0.254]': 'nameservers: router' },
  'wrong-type-mapping': {
    'prox-ops:releases: {active: a, a: {talos: v1.12.4, kubernetes: v1.34.1}}': 'prox-ops:releases: [v1.12.4]',
  },
  'wrong-type-number': { 'vmId: 102': 'vmId: 102a' },
  'wrong-word': { 'role: worker': 'role: master' },
};

/** The same for `fixtures/valid/ipv6.yaml`. */
const IPV6_EDITS: Record<string, Edit> = {
  'ipv6-twice': {
    'timeServers: [time.example.org]':
      "$&\n    ipv6: { subnet: 'fd00:2::/64', podSubnet: 'fd00:44::/56', serviceSubnet: 'fd00:45::/112' }",
  },
  'ipv6-with-dhcp': {
    'subnet: fd00:1::/64': '$&\n    dhcp: true',
    "address: 'fd00:1::11' ": "address: 'fd00:1::11', mac: 'BC:24:11:00:00:01' ",
    "address: 'fd00:1::12' ": "address: 'fd00:1::12', mac: 'BC:24:11:00:00:02' ",
  },
  'ipv6-with-ipv4-pods': { "'fd00:42::/56'": '10.42.0.0/16' },
};

export const INVALID = [...Object.keys(EDITS), ...Object.keys(IPV6_EDITS)];

/** The text of an invalid stack file, by the name of its case. */
export function invalidStack(name: string): string {
  const base = name in EDITS ? 'brief' : 'ipv6';
  let text = readFileSync(join(REPOSITORY, `test/fixtures/valid/${base}.yaml`), 'utf8');
  for (const [before, after] of Object.entries(EDITS[name] ?? IPV6_EDITS[name] ?? {})) {
    assert.equal(text.split(before).length, 2, `expected '${before}' once in ${base}.yaml`);
    text = text.replace(before, after);
  }
  return text;
}
