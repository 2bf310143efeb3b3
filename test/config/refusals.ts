/** The complete message for each stack file of invalidStacks.ts. */
export const REFUSALS: Record<string, string> = {
  'active-slot-empty': 'line 16, prox-ops:releases.active: expected a slot with a release, found b, which is empty',
  'address-is-broadcast':
    "line 22, prox-ops:nodes.work-1.address: expected a host's address in 10.0.0.0/24, found 10.0.0.255, the broadcast address",
  'address-is-gateway':
    'line 22, prox-ops:nodes.work-1.address: expected a unique address, found 10.0.0.254, already used by the gateway',
  'address-is-vip':
    "line 22, prox-ops:nodes.work-1.address: expected a unique address, found 10.0.0.9, already used by the cluster's VIP",
  'address-of-proxmox':
    'line 22, prox-ops:nodes.work-1.address: expected a unique address, found 10.0.0.250, already used by the Proxmox API',
  'address-outside-subnet':
    'line 22, prox-ops:nodes.work-1.address: expected an address in 10.0.0.0/24, found 10.0.1.2',
  'address-twice':
    'line 22, prox-ops:nodes.work-1.address: expected a unique address, found 10.0.0.1, already used by ctrl-1',
  'alias-without-anchor': 'line 6: expected aliases that can be resolved, found no anchor before *pve',
  'bridge-missing-on-host':
    'line 23, prox-ops:nodes.work-1.host: expected a host with the bridge vmbr0 (proxmox.bridge), or with another one in proxmox.hosts[].bridge, found thor, which has vmbr1',
  'bridge-unknown': 'line 9, prox-ops:proxmox.bridge: expected a bridge that a host has (vmbr0), found vmbr9',
  'certificate-not-pem': 'line 7, prox-ops:proxmox.certificate: expected a certificate in PEM, found "00:11:22"',
  'cilium-chart-repository':
    'line 23, prox-ops:cilium.chart: expected the address of a chart archive (.tgz), found https://charts.example.org/',
  'cilium-chart-unpinned':
    'line 23, prox-ops:cilium.version: expected a version, because the chart comes from a registry, found none',
  'gitops-ssh-without-known-hosts':
    'line 23, prox-ops:gitops.knownHosts: expected the output of `ssh-keyscan -p 2222 git.example.org`, because the repository uses ssh, found none',
  'gitops-https-with-known-hosts':
    'line 23, prox-ops:gitops.knownHosts: expected no key of a server, because the repository uses https, found one',
  'gitops-path-outside':
    'line 23, prox-ops:gitops.path: expected a folder in the repository, like clusters/home, found "../apps"',
  'gitops-repository-over-http':
    'line 23, prox-ops:gitops.repository: expected a Git repository as https://HOST/PATH without credentials, or as ssh://git@HOST/PATH, found "http://git.example.org/home"',
  'cilium-without-chart':
    'line 2, prox-ops:cilium: expected chart and values, because cluster.cni is cilium, found none',
  'contract-newer-than-release':
    'line 17, prox-ops:releases.a.talos: expected Talos v1.12 or newer, because talos.contract is v1.12, found v1.11.3',
  'control-planes-even':
    'line 20, prox-ops:nodes: expected an odd number of control planes, so that etcd keeps a majority, found 2',
  'cores-over-host': 'line 22, prox-ops:nodes.work-1.hardware.cores: expected at most the 8 cores of odin, found 12',
  'cpu-type-too-old':
    'line 14, prox-ops:proxmox.cpuType: expected a CPU type on which Talos boots, like host or x86-64-v2-AES, found kvm64',
  'cpu-type-unknown':
    'line 14, prox-ops:proxmox.cpuType: expected a CPU type of Proxmox (like host, x86-64-v3 or EPYC-Rome) or custom-NAME, found "Xeon"',
  'host-name-invalid':
    'line 9, prox-ops:proxmox.hosts.1.name: expected a host name of Proxmox (letters, digits, hyphens), found "thor_2"',
  'bridge-name-too-long':
    'line 8, prox-ops:proxmox.hosts.0.bridges.1: expected the name of a bridge, like vmbr0, found "storage-network-2"',
  'safe-driver-with-a-path':
    'line 23, prox-ops:rollout.safeDrivers.0: expected the name of a CSI driver, like disk.csi.example.com, found "csi/disk"',
  'storage-name-invalid':
    'line 8, prox-ops:proxmox.hosts.0.storages.2: expected the ID of a Proxmox storage, like local-lvm, found "data disks"',
  'pci-mapping-name-invalid':
    'line 8, prox-ops:proxmox.hosts.0.pci.0: expected the ID of a PCI mapping (a letter, then letters, digits and _-), found "gpu.0"',
  'dhcp-without-mac':
    'line 22, prox-ops:nodes.work-1.mac: expected the MAC address for which your DHCP server reserves 10.0.0.2, because cluster.dhcp is true, found none',
  'duplicate-key': "line 23: expected each key once, found 'work-1' again",
  'endpoint-without-tls':
    'line 6, prox-ops:proxmox.endpoint: expected a URL with https, found "http://10.0.0.250:8006"',
  'expendable-volume-without-namespace':
    'line 23, prox-ops:rollout.expendableVolumes.0: expected NAMESPACE/CLAIM, NAMESPACE:/PATH, storageClass:NAME or persistentVolume:NAME, with * for any text, found "db-0"',
  'gateway-is-network':
    "line 4, prox-ops:cluster.gateway: expected a host's address in 10.0.0.0/24, found 10.0.0.0, the network's own address",
  'gateway-outside-subnet': 'line 4, prox-ops:cluster.gateway: expected an address in 10.0.0.0/24, found 10.0.1.254',
  'gpu-toolkit-of-other-branch':
    'line 15, prox-ops:talos.extensions.gpu: expected siderolabs/nvidia-container-toolkit-production, because a node has the variant gpu, found siderolabs/nvidia-container-toolkit-lts',
  'gpu-without-drivers':
    'line 15, prox-ops:talos.extensions.gpu: expected drivers of a GPU (NVIDIA, i915, xe or amdgpu), because a node has the variant gpu, found none',
  'data-disk-installed':
    'line 16, prox-ops:talos.patches.worker.0: expected the system disk /dev/sda, because the installer wipes the disk, found /dev/sdb',
  'data-disk-locked-to-state':
    'line 16, prox-ops:talos.patches.worker.0: expected a key without lockToState, because a new machine could not open its data disk, found none. If the volume exists, keep its key as it is, and add the new one in another slot',
  'data-disk-with-ephemeral':
    "line 16, prox-ops:talos.patches.worker.0: expected EPHEMERAL on the system disk, because a new machine would get the old one from its data disk, found disk.serial == 'data'",
  'gpu-without-mapping':
    'line 22, prox-ops:nodes.work-1.pci: expected a PCI mapping, because the variant is gpu, found none',
  'health-timeouts-contradict':
    'line 20, prox-ops:rollout.healthTimeout: expected at least healthTries x healthPasses x healthCheckTimeout = 120 s, found 60 s',
  'host-devices-without-linstor':
    'line 20, prox-ops:addons.linstorHostDevices: expected none, because linstor is not set, found /dev/sdb',
  'host-twice': 'line 9, prox-ops:proxmox.hosts.1.name: expected a unique name, found odin, already used by host 1',
  'host-unknown': 'line 22, prox-ops:nodes.work-1.host: expected one of odin, found loki',
  'key-in-other-namespace':
    'line 20, kubernetes:kubeconfig: expected no secret in plain text, found what looks like a private key in base64',
  'ipv6-gateway-outside':
    'line 4, prox-ops:cluster.ipv6.gateway: expected an address in fd00:1::/64 or fe80::/10, found fd00:2::1',
  'ipv6-networks-overlap':
    'line 4, prox-ops:cluster.ipv6.serviceSubnet: expected a network that does not overlap cluster.ipv6.podSubnet (fd00:42::/56), found fd00:42::/112',
  'ipv6-pods-without-room':
    'line 4, prox-ops:cluster.ipv6.podSubnet: expected a /48 or smaller with room for 2 nodes, each with a /64, found fd00:42::/64',
  'ipv6-services-too-large':
    'line 4, prox-ops:cluster.ipv6.serviceSubnet: expected at most a /108, the largest that Kubernetes accepts, found fd00:43::/64',
  'ipv6-subnet-not-64': 'line 4, prox-ops:cluster.ipv6.subnet: expected a /64, found fd00:1::/56',
  'ipv6-twice':
    'line 10, prox-ops:cluster.ipv6: expected none, because cluster.subnet is IPv6 already, found fd00:2::/64',
  'ipv6-with-dhcp':
    'line 7, prox-ops:cluster.dhcp: expected false, because DHCP is only possible with IPv4, found true',
  'ipv6-with-ipv4-pods': 'line 10, prox-ops:cluster.podSubnets.0: expected an IPv6 network, found 10.42.0.0/16',
  'kubernetes-outside-range':
    'line 16, prox-ops:releases.a.kubernetes: expected Kubernetes v1.30 to v1.35 with Talos v1.12.4, found v1.36.0',
  'kubernetes-skips-minors':
    'line 16, prox-ops:releases.b.kubernetes: expected a Kubernetes release at most one minor version from v1.32.1 in slot a, found v1.34.1',
  'label-key-invalid':
    'line 22, prox-ops:nodes.work-1.labels.gpu model: expected a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /), found gpu model',
  'label-node-role':
    'line 22, prox-ops:nodes.work-1.labels[node-role.kubernetes.io/storage]: expected a label that a worker may set on itself (NodeRestriction), found node-role.kubernetes.io/storage',
  'label-not-quoted':
    'line 22, prox-ops:nodes.work-1.labels[example.org/fast]: expected text; put numbers and truth values in quotes, found 1.1',
  'label-value-invalid':
    'line 22, prox-ops:nodes.work-1.labels.model: expected a Kubernetes label value (letters, digits, -_. up to 63), found "rtx a2000"',
  'linstor-too-few-satellites':
    'line 20, prox-ops:linstor.placeCount: expected at least 3 nodes with a data disk (placeCount 2 plus one, so that a node can be evacuated), found 2',
  'linstor-without-data-disk':
    'line 19, prox-ops:roles.worker.dataDisk: expected a data disk, because linstor is set, found none',
  'linstor-without-drbd':
    'line 15, prox-ops:talos.extensions.standard: expected siderolabs/drbd among the extensions, because linstor is set, found none',
  'mac-of-a-group':
    'line 22, prox-ops:nodes.work-1.mac: expected a unicast MAC address in upper case, like BC:24:11:AF:26:D4, found "01:24:11:00:00:01"',
  'mac-twice':
    'line 22, prox-ops:nodes.work-1.mac: expected a unique MAC address, found BC:24:11:00:00:01, already used by ctrl-1',
  'memory-over-host':
    'line 22, prox-ops:nodes.work-1.hardware.memory: expected at most the 16384 MiB of odin, found 32768 MiB',
  'memory-sum-over-host':
    'line 8, prox-ops:proxmox.hosts.0.memory: expected at least the 20480 MiB of its nodes (ctrl-1, work-1, work-2), found 16384 MiB',
  'missing-key':
    'line 3, prox-ops:cluster.subnet: expected a network in CIDR notation, like 10.0.0.0/24 or fd00:1::/64, found nothing',
  'missing-section': 'line 2, prox-ops:talos: expected a mapping, found nothing',
  'name-of-a-template':
    'line 22, prox-ops:nodes.talos-v1-12-4-standard-odin: expected a name that does not begin like that of a template, found talos-v1-12-4-standard-odin',
  'network-address-outside':
    'line 25, prox-ops:nodes.work-1.networks.iot: expected an address in 10.0.62.0/24, found 10.0.63.2',
  'network-address-twice':
    'line 25, prox-ops:nodes.work-1.networks.iot: expected a unique address, found 10.0.62.2, already used by ctrl-1',
  'network-prefix-differs':
    'line 25, prox-ops:nodes.work-1.networks.iot: expected the prefix length of iot, /24, found /16',
  'network-undeclared': 'line 25, prox-ops:nodes.work-1.networks.guest: expected one of iot, found guest',
  'networks-overlap':
    'line 21, prox-ops:networks.iot.subnet: expected a network that does not overlap cluster.subnet (10.0.0.0/24), found 10.0.0.128/25',
  'no-namespace': "line 20, networks: expected a namespace (prox-ops:networks), found 'networks'",
  'node-in-template-slot':
    'line 22, prox-ops:nodes.work-1.vmId: expected an id outside the template slot 9000-9001, found 9001',
  'node-name-not-dns':
    'line 22, prox-ops:nodes.Work_1: expected a key that is a DNS label (lower-case letters, digits and hyphens), found "Work_1"',
  'node-slot-empty': 'line 22, prox-ops:nodes.work-1.release: expected a slot with a release, found b, which is empty',
  'non-breaking-space':
    'line 4: expected ordinary spaces, found a non-breaking one. Type the spaces of this line again',
  'not-yaml':
    'line 14: expected YAML, found Flow map in block collection must be sufficiently indented and end with a }',
  'number-too-small':
    'line 19, prox-ops:roles.worker.memory: expected a whole number of at least 2048 (MiB, or with a unit like 8GiB), found 1024',
  'pci-not-on-host': 'line 22, prox-ops:nodes.work-1.pci.0: expected a PCI mapping of odin (odin-gpu), found thor-gpu',
  'pci-twice':
    'line 22, prox-ops:nodes.work-1.pci.0: expected a PCI mapping with a free device on odin, found odin-gpu, already used by ctrl-1',
  'pod-subnet-too-small':
    'line 5, prox-ops:cluster.podSubnets.0: expected a /8 or smaller with room for 2 nodes, each with a /24, found 10.42.0.0/24',
  'pods-overlap-services':
    'line 3, prox-ops:cluster.serviceSubnets.0: expected a network that does not overlap cluster.podSubnets (10.42.0.0/15), found 10.43.0.0/16',
  'probe-image-without-tag':
    'line 20, prox-ops:rollout.probeImage: expected an image with registry and tag or digest, like registry.example.net/agnhost:2.63.0, found "registry.example.net/agnhost"',
  'service-subnet-too-large':
    'line 5, prox-ops:cluster.serviceSubnets.0: expected at most a /12, the largest that Kubernetes accepts, found 11.0.0.0/8',
  'storage-missing-on-host':
    'line 23, prox-ops:nodes.work-1.host: expected a host with the storage ceph (proxmox.storage), or with another one in proxmox.hosts[].storage, found thor, which has local',
  'storage-unknown':
    'line 10, prox-ops:proxmox.storage: expected a storage that a host has (ceph, local), found cephfs',
  'subnet-with-host-bits':
    "line 4, prox-ops:cluster.subnet: expected the network's own address, 10.0.0.0/24, found 10.0.0.1/24",
  'tab-as-indentation': 'line 9: expected YAML, found Tabs are not allowed as indentation',
  'tag-of-the-program':
    'line 22, prox-ops:nodes.work-1.tags.0: expected a tag that prox-ops does not set itself, found template',
  'tag-twice': 'line 22, prox-ops:nodes.work-1.tags.1: expected each tag once, found backup',
  'taint-key-invalid':
    'line 22, prox-ops:nodes.work-1.taints.-dedicated: expected a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /), found -dedicated',
  'taint-without-effect':
    'line 22, prox-ops:nodes.work-1.taints.dedicated: expected value:Effect with one of NoSchedule, PreferNoSchedule, NoExecute, found gpu',
  'talos-too-old':
    'line 16, prox-ops:releases.a.talos: expected Talos v1.10.0 or newer, which has installer images for Proxmox, found v1.9.6',
  'talos-unknown': 'line 16, prox-ops:releases.a.talos: expected a Talos release from v1.10 to v1.15, found v1.99.0',
  'template-slots-overlap':
    'line 13, prox-ops:proxmox.templateIds: expected slots at least 2 ids apart (two per host), found 9000 and 9001',
  'token-elsewhere':
    'line 20, prox-ops:rollout.snapshotDirectory: expected no secret in plain text, found what looks like a Proxmox API token',
  'token-in-plain-text':
    'line 20, prox-ops:proxmoxToken: expected a secret, as `npx prox-ops secrets set proxmoxToken` writes it, found plain text',
  'trunk-without-trunk-bridge':
    'line 5, prox-ops:proxmox.trunkBridge: expected a bridge for further NICs, because work-1 has one, found none',
  'two-pod-subnets': 'line 5, prox-ops:cluster.podSubnets: expected one network, found ["10.42.0.0/16","10.44.0.0/16"]',
  'unknown-key-of-host':
    "line 8, prox-ops:proxmox.hosts.0.pcis: expected a known key (did you mean 'pci'?), found 'pcis'",
  'unknown-key-of-node':
    "line 22, prox-ops:nodes.work-1.adress: expected a known key (did you mean 'address'?), found 'adress'",
  'unknown-key-of-override':
    "line 22, prox-ops:nodes.work-1.hardware.turbo: expected one of the keys cores, sockets, memory, disk, dataDisk, found 'turbo'",
  'unknown-key': "line 13, prox-ops:proxmox.storrage: expected a known key (did you mean 'storage'?), found 'storrage'",
  'unknown-namespace':
    "line 20, proxops:networks: expected a known namespace (did you mean 'prox-ops'?), found 'proxops'",
  'unknown-section': "line 20, prox-ops:rolout: expected a known key (did you mean 'rollout'?), found 'rolout'",
  'unknown-top-key':
    "line 2, encryptionsalr: expected a known key (did you mean 'encryptionsalt'?), found 'encryptionsalr'",
  'version-not-pinned': 'line 16, prox-ops:releases.a.talos: expected a pinned version like v1.12.0, found "latest"',
  'vip-outside-subnet': 'line 4, prox-ops:cluster.vip: expected an address in 10.0.0.0/24, found 10.0.9.9',
  'vlan-of-the-cluster-twice':
    "line 21, prox-ops:networks.iot.vlan: expected a unique VLAN, found 62, already used by the cluster's own network",
  'vlan-twice': 'line 22, prox-ops:networks.dmz.vlan: expected a unique VLAN, found 62, already used by iot',
  'vlan-without-trunk-bridge':
    'line 5, prox-ops:proxmox.trunkBridge: expected a bridge for further NICs, because work-1 has one, found none',
  'vm-id-twice': 'line 22, prox-ops:nodes.work-1.vmId: expected a unique VM id, found 101, already used by ctrl-1',
  'silences-nowhere': 'line 23, prox-ops:rollout.silences: expected either service or url, found neither',
  'silences-of-nothing': 'line 23, prox-ops:rollout.silences: expected an entry in labels or alerts, found none',
  'silences-service':
    'line 23, prox-ops:rollout.silences.service: expected a Service, as NAMESPACE/NAME, found "alertmanager"',
  'window-cron-hour':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 25 * * SUN': Invalid value for hour: 25",
  'window-cron-never':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 2 30 2 *': a date that never comes",
  'window-cron-seconds':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 0 2 * * SUN': 6 field(s)",
  'window-hours-as-number':
    'line 23, prox-ops:rollout.windows.0.duration: expected a time of at least 5m, like 4h, found 4',
  'window-zone':
    "line 23, prox-ops:rollout.windows.0.timeZone: expected the name of a time zone, like Europe/Berlin or UTC, found 'Berlin'",
  'wrong-type-list': 'line 4, prox-ops:cluster.nameservers: expected a list, found "router"',
  'wrong-type-mapping': 'line 16, prox-ops:releases: expected a mapping, found ["v1.12.4"]',
  'wrong-type-number':
    'line 22, prox-ops:nodes.work-1.vmId: expected a whole number from 100 to 999999999, found "102a"',
  'wrong-word': 'line 22, prox-ops:nodes.work-1.role: expected one of controlplane, worker, found "master"',
  'webhook-in-plain-text':
    'line 20, prox-ops:webhook: expected a secret, as `npx prox-ops secrets set webhook` writes it, found plain text',
  'runner-image-unpinned':
    'line 26, prox-ops:automation.runners.image: expected an image pinned by digest, like registry.example.net/prox-ops:v1.2.3@sha256:..., found "registry.example.org/runner:v1"',
  'runner-alone': 'line 27, prox-ops:automation.runners.minimum: expected a whole number from 2 to 5, found 1',
  'runners-over-maximum': 'line 28, prox-ops:automation.runners.maximum: expected at least minimum = 4, found 3',
  'runners-without-driver-access':
    'line 29, prox-ops:addons.driverAccess: expected true, because automation.runners is set, found false',
  'suspend-flux-name':
    'line 23, prox-ops:rollout.suspendFlux.0: expected the name of a Kustomization, as NAME or NAMESPACE/NAME, found "my apps"',
  'too-many-aliases': 'line 4: expected aliases that can be resolved, found aliases that expand to too much data',
};
