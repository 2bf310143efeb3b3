/** The complete message for each stack file of invalidStacks.ts. */
export const REFUSALS: Record<string, string> = {
  'active-slot-empty':
    'line 16, prox-ops:releases.active: The active slot b has no release. Add releases.b, or make the other slot active.',
  'address-is-broadcast':
    "line 22, prox-ops:nodes.work-1.address: expected a host's address in 10.0.0.0/24, found 10.0.0.255, the broadcast address",
  'address-is-gateway':
    'line 22, prox-ops:nodes.work-1.address: 10.0.0.254 is already used by the gateway. Each address may be used only once.',
  'address-is-vip':
    "line 22, prox-ops:nodes.work-1.address: 10.0.0.9 is already used by the cluster's VIP. Each address may be used only once.",
  'address-of-proxmox':
    'line 22, prox-ops:nodes.work-1.address: 10.0.0.250 is already used by the Proxmox API. Each address may be used only once.',
  'address-outside-subnet':
    'line 22, prox-ops:nodes.work-1.address: expected an address in 10.0.0.0/24, found 10.0.1.2',
  'address-twice':
    'line 22, prox-ops:nodes.work-1.address: 10.0.0.1 is already used by ctrl-1. Each address may be used only once.',
  'alias-without-anchor':
    'line 6: expected aliases that can be resolved, found one without an anchor before it. If a text starts with *, put it in quotes',
  'bridge-missing-on-host':
    'line 23, prox-ops:nodes.work-1.host: work-1 cannot be created, because thor has no bridge vmbr0 (proxmox.bridge). Set bridge of this host in proxmox.hosts to one that it has: vmbr1.',
  'bridge-unknown': 'line 9, prox-ops:proxmox.bridge: expected a bridge that a host has (vmbr0), found vmbr9',
  'certificate-not-pem': 'line 7, prox-ops:proxmox.certificate: expected a certificate in PEM, found "00:11:22"',
  'cilium-chart-repository':
    'line 23, prox-ops:cilium.chart: expected the address of a chart archive (.tgz), found https://charts.example.org/',
  'cilium-chart-unpinned':
    'line 23, prox-ops:cilium.version: The chart comes from a registry, so each build could install another version of Cilium. Set cilium.version.',
  'gitops-ssh-without-known-hosts':
    'line 23, prox-ops:gitops.knownHosts: The cluster could not verify the Git server, because the repository uses ssh and knownHosts is missing. Set it to the output of: ssh-keyscan -p 2222 git.example.org',
  'gitops-https-with-known-hosts':
    'line 23, prox-ops:gitops.knownHosts: knownHosts has no effect, because the repository uses https. Remove it.',
  'gitops-path-outside':
    'line 23, prox-ops:gitops.path: expected a folder in the repository, like clusters/home, found "../apps"',
  'gitops-repository-over-http':
    'line 23, prox-ops:gitops.repository: expected a Git repository as https://HOST/PATH without credentials, or as ssh://git@HOST/PATH, found "http://git.example.org/home"',
  'cilium-without-chart':
    'line 2, prox-ops:cilium: The cluster would have no pod network, because cluster.cni is cilium and prox-ops:cilium is missing. Add it, with chart and values.',
  'contract-newer-than-release':
    'line 17, prox-ops:releases.a.talos: Talos v1.11.3 cannot read the machine configuration, because talos.contract is v1.12. Use Talos v1.12 or newer.',
  'control-planes-even':
    'line 20, prox-ops:nodes: The cluster has 2 control planes, but etcd needs an odd number to keep a majority. Add or remove one.',
  'cores-over-host':
    'line 22, prox-ops:nodes.work-1.hardware.cores: work-1 would not start, because it has 12 cores and odin has only 8. Set a lower nodes.work-1.hardware.cores.',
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
    'line 22, prox-ops:nodes.work-1.mac: work-1 needs a mac to get the address 10.0.0.2, because cluster.dhcp is true. Set the MAC address for which your DHCP server reserves that address.',
  'duplicate-key': "line 23: The key 'work-1' occurs twice. Remove or rename one of them.",
  'endpoint-without-tls':
    'line 6, prox-ops:proxmox.endpoint: expected a URL with https, found "http://10.0.0.250:8006"',
  'expendable-volume-without-namespace':
    'line 23, prox-ops:rollout.expendableVolumes.0: expected NAMESPACE/CLAIM, NAMESPACE:/PATH, storageClass:NAME, or the name that a blocker shows, with * for any text, found "db-0"',
  'gateway-is-network':
    "line 4, prox-ops:cluster.gateway: expected a host's address in 10.0.0.0/24, found 10.0.0.0, the network's own address",
  'gateway-outside-subnet': 'line 4, prox-ops:cluster.gateway: expected an address in 10.0.0.0/24, found 10.0.1.254',
  'gpu-toolkit-of-other-branch':
    'line 15, prox-ops:talos.extensions.gpu: Pods could not use the GPU of the gpu nodes, because this list lacks siderolabs/nvidia-container-toolkit-production. Use it instead of siderolabs/nvidia-container-toolkit-lts.',
  'gpu-without-drivers':
    'line 15, prox-ops:talos.extensions.gpu: Pods could not use the GPU of the gpu nodes, because this list lacks drivers of a GPU (NVIDIA, i915, xe or amdgpu). Add the extension.',
  'data-disk-locked-to-state':
    'line 16, prox-ops:talos.patches.worker.0: After a replacement, the node could not open the volume data, because lockToState ties its key to the old system disk. Add a key without lockToState in another slot, and keep the old key if the volume exists.',
  'data-disk-with-ephemeral':
    "line 16, prox-ops:talos.patches.worker.0: A new VM would start with the old EPHEMERAL volume, because this patch puts it on a data disk (disk.serial == 'data'). Keep EPHEMERAL on the system disk.",
  'gpu-without-mapping':
    'line 22, prox-ops:nodes.work-1.pci: work-1 has the variant gpu, which is for nodes with a GPU, but no device is passed through. Add a PCI mapping to pci, or choose another variant.',
  'health-timeouts-contradict':
    'line 20, prox-ops:rollout.healthTimeout: The health checks could run out of time: they may need 120 s (healthTries x healthPasses x healthCheckTimeout), but healthTimeout is 60 s. Raise healthTimeout.',
  'host-devices-without-linstor':
    'line 20, prox-ops:addons.linstorHostDevices: LINSTOR would not use /dev/sdb, because prox-ops:linstor is not set. Set it, or remove this list.',
  'host-twice':
    'line 9, prox-ops:proxmox.hosts.1.name: odin is already used by host 1. Each name may be used only once.',
  'host-unknown': 'line 22, prox-ops:nodes.work-1.host: expected one of odin, found loki',
  'key-in-other-namespace':
    'line 20, kubernetes:kubeconfig: This looks like a private key in base64, and anyone who can read the file could use it. Encrypt it, or remove it.',
  'ipv6-gateway-outside':
    'line 4, prox-ops:cluster.ipv6.gateway: expected an address in fd00:1::/64 or fe80::/10, found fd00:2::1',
  'ipv6-networks-overlap':
    'line 4, prox-ops:cluster.ipv6.serviceSubnet: fd00:42::/112 overlaps cluster.ipv6.podSubnet (fd00:42::/56), so traffic would go to the wrong network. Change one of them.',
  'ipv6-pods-without-room':
    'line 4, prox-ops:cluster.ipv6.podSubnet: expected a /48 or smaller with room for 2 nodes, each with a /64, found fd00:42::/64',
  'ipv6-services-too-large':
    'line 4, prox-ops:cluster.ipv6.serviceSubnet: expected at most a /108, the largest that Kubernetes accepts, found fd00:43::/64',
  'ipv6-subnet-not-64': 'line 4, prox-ops:cluster.ipv6.subnet: expected a /64, found fd00:1::/56',
  'ipv6-twice':
    'line 10, prox-ops:cluster.ipv6: cluster.ipv6 adds IPv6 to an IPv4 cluster, but cluster.subnet is IPv6 already. Remove cluster.ipv6.',
  'ipv6-with-dhcp':
    'line 7, prox-ops:cluster.dhcp: cluster.dhcp works only with IPv4, but cluster.subnet is IPv6. Remove cluster.dhcp.',
  'ipv6-with-ipv4-pods': 'line 10, prox-ops:cluster.podSubnets.0: expected an IPv6 network, found 10.42.0.0/16',
  'kubernetes-outside-range':
    'line 16, prox-ops:releases.a.kubernetes: expected Kubernetes v1.30 to v1.35 with Talos v1.12.4, found v1.36.0',
  'kubernetes-skips-minors':
    'line 16, prox-ops:releases.b.kubernetes: Kubernetes v1.32.1 (slot a) and v1.34.1 (slot b) cannot run together during a rollout. Upgrade by one minor version at a time.',
  'label-key-invalid':
    'line 22, prox-ops:nodes.work-1.labels.gpu model: expected a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /), found gpu model',
  'label-node-role':
    'line 22, prox-ops:nodes.work-1.labels[node-role.kubernetes.io/storage]: Kubernetes lets no worker give itself the label node-role.kubernetes.io/storage (NodeRestriction). Use a label with another prefix, like example.org/.',
  'label-not-quoted':
    'line 22, prox-ops:nodes.work-1.labels[example.org/fast]: expected text; put numbers and truth values in quotes, found 1.1',
  'label-value-invalid':
    'line 22, prox-ops:nodes.work-1.labels.model: expected a Kubernetes label value (letters, digits, -_. up to 63), found "rtx a2000"',
  'linstor-too-few-satellites':
    'line 20, prox-ops:linstor.placeCount: LINSTOR needs 3 nodes with a data disk (placeCount 3), but the cluster has 2. Add a node with a data disk, or lower placeCount.',
  'linstor-without-data-disk':
    'line 19, prox-ops:roles.worker.dataDisk: LINSTOR has no place for volumes, because no node has a data disk. Set roles.worker.dataDisk.',
  'linstor-without-drbd':
    'line 15, prox-ops:talos.extensions.standard: LINSTOR would not start on the nodes of the variant standard, because their image has no DRBD. Add siderolabs/drbd to this list.',
  'mac-of-a-group':
    'line 22, prox-ops:nodes.work-1.mac: expected a unicast MAC address in upper case, like BC:24:11:AF:26:D4, found "01:24:11:00:00:01"',
  'mac-twice':
    'line 22, prox-ops:nodes.work-1.mac: BC:24:11:00:00:01 is already used by ctrl-1. Each MAC address may be used only once.',
  'memory-over-host':
    'line 22, prox-ops:nodes.work-1.hardware.memory: work-1 does not fit, because it has 32768 MiB of memory and odin has only 16384 MiB. Set a lower nodes.work-1.hardware.memory.',
  'memory-sum-over-host':
    'line 8, prox-ops:proxmox.hosts.0.memory: odin has 16384 MiB of memory, but ctrl-1, work-1 and work-2 need 20480 MiB together. Give them less memory, or move a node to another host.',
  'missing-key':
    'line 3, prox-ops:cluster.subnet: This value is missing. Set it to a network in CIDR notation, like 10.0.0.0/24 or fd00:1::/64.',
  'missing-section': 'line 2, prox-ops:talos: This section is missing. Add it.',
  'name-of-a-template':
    'line 22, prox-ops:nodes.talos-v1-12-4-standard-odin: prox-ops would mistake this node for a template, because their names begin alike. Choose another name.',
  'network-address-outside':
    'line 25, prox-ops:nodes.work-1.networks.iot: expected an address in 10.0.62.0/24, found 10.0.63.2',
  'network-address-twice':
    'line 25, prox-ops:nodes.work-1.networks.iot: 10.0.62.2 is already used by ctrl-1. Each address may be used only once.',
  'network-prefix-differs':
    'line 25, prox-ops:nodes.work-1.networks.iot: expected the prefix length of iot, /24, found /16',
  'network-undeclared': 'line 25, prox-ops:nodes.work-1.networks.guest: expected one of iot, found guest',
  'networks-overlap':
    'line 21, prox-ops:networks.iot.subnet: 10.0.0.128/25 overlaps cluster.subnet (10.0.0.0/24), so traffic would go to the wrong network. Change one of them.',
  'no-namespace': 'line 20, networks: This key has no namespace. Write prox-ops:networks.',
  'node-in-template-slot':
    'line 22, prox-ops:nodes.work-1.vmId: The VM id 9001 is reserved for templates (9000-9001, from proxmox.templateIds). Choose an id outside this range.',
  'node-name-not-dns':
    'line 22, prox-ops:nodes.Work_1: expected a key that is a DNS label (lower-case letters, digits and hyphens), found "Work_1"',
  'node-slot-empty':
    'line 22, prox-ops:nodes.work-1.release: work-1 is held on the slot b, which has no release. Add releases.b, or remove this key.',
  'non-breaking-space': 'line 4: This line has a non-breaking space, which YAML reads as text. Type its spaces again.',
  'not-yaml':
    'line 14: This is not valid YAML: The indentation does not fit the lines before, or a bracket is not closed.',
  'number-too-small':
    'line 19, prox-ops:roles.worker.memory: expected a whole number of at least 512 (MiB, or with a unit like 8GiB), found 256',
  'pci-not-on-host': 'line 22, prox-ops:nodes.work-1.pci.0: expected a PCI mapping of odin (odin-gpu), found thor-gpu',
  'pci-twice':
    'line 22, prox-ops:nodes.work-1.pci.0: work-1 would not start, because odin-gpu on odin is already used by ctrl-1. Give each node its own device.',
  'pod-subnet-too-small':
    'line 5, prox-ops:cluster.podSubnets.0: expected a /8 or smaller with room for 2 nodes, each with a /24, found 10.42.0.0/24',
  'pods-overlap-services':
    'line 3, prox-ops:cluster.serviceSubnets.0: 10.43.0.0/16 overlaps cluster.podSubnets (10.42.0.0/15), so traffic would go to the wrong network. Change one of them.',
  'probe-image-without-tag':
    'line 20, prox-ops:rollout.probeImage: expected an image with registry and tag or digest, like registry.example.net/agnhost:2.63.0, found "registry.example.net/agnhost"',
  'service-subnet-too-large':
    'line 5, prox-ops:cluster.serviceSubnets.0: expected at most a /12, the largest that Kubernetes accepts, found 11.0.0.0/8',
  'storage-missing-on-host':
    'line 23, prox-ops:nodes.work-1.host: work-1 cannot be created, because thor has no storage ceph (proxmox.storage). Set storage of this host in proxmox.hosts to one that it has: local.',
  'storage-unknown':
    'line 10, prox-ops:proxmox.storage: expected a storage that a host has (ceph, local), found cephfs',
  'subnet-with-host-bits':
    "line 4, prox-ops:cluster.subnet: expected the network's own address, 10.0.0.0/24, found 10.0.0.1/24",
  'merge-conflict':
    'line 9: Git has left a merge conflict here. Keep one side, and delete the lines with <<<, === and >>>.',
  'tab-as-indentation': 'line 9: This is not valid YAML: Tabs are not allowed as indentation.',
  'tag-of-the-program':
    'line 22, prox-ops:nodes.work-1.tags.0: expected a tag that prox-ops does not set itself, found template',
  'pack-with-absolute-path':
    'line 23, prox-ops:policyPacks.0: expected the path of a folder from the stack file, like ./my-policies, found "/home/ada/policies"',
  'tag-twice': 'line 22, prox-ops:nodes.work-1.tags.1: expected each tag once, found backup',
  'taint-key-invalid':
    'line 22, prox-ops:nodes.work-1.taints.-dedicated: expected a Kubernetes name (letters, digits, -_. up to 63, after an optional domain and /), found -dedicated',
  'taint-without-effect':
    'line 22, prox-ops:nodes.work-1.taints.dedicated: expected value:Effect with one of NoSchedule, PreferNoSchedule, NoExecute, found gpu',
  'talos-too-old':
    'line 16, prox-ops:releases.a.talos: expected Talos v1.10.0 or newer, which has installer images for Proxmox, found v1.9.6',
  'talos-unknown':
    'line 16, prox-ops:releases.a.talos: expected a Talos release from v1.10 to v1.16, or an update of prox-ops that knows this one, found v1.99.0',
  'template-slots-overlap':
    'line 13, prox-ops:proxmox.templateIds: The templates that start at 9000 and at 9001 would get the same VM ids. Choose numbers at least 2 apart: each host needs two.',
  'token-elsewhere':
    'line 20, prox-ops:rollout.snapshotDirectory: This looks like a Proxmox API token, and anyone who can read the file could use it. Encrypt it, or remove it.',
  'token-in-plain-text':
    'line 20, prox-ops:proxmoxToken: This secret is not encrypted. Remove it from the file, and store it with: npx prox-ops secrets set proxmoxToken',
  'trunk-without-trunk-bridge':
    'line 5, prox-ops:proxmox.trunkBridge: work-1 has a further NIC, but there is no bridge for it. Set proxmox.trunkBridge.',
  'two-pod-subnets': 'line 5, prox-ops:cluster.podSubnets: expected one network, found ["10.42.0.0/16","10.44.0.0/16"]',
  'unknown-key-of-host': "line 8, prox-ops:proxmox.hosts.0.pcis: There is no key 'pcis'. Did you mean 'pci'?",
  'unknown-key-of-node': "line 22, prox-ops:nodes.work-1.adress: There is no key 'adress'. Did you mean 'address'?",
  'unknown-key-of-override':
    "line 22, prox-ops:nodes.work-1.hardware.turbo: expected one of the keys cores, sockets, memory, disk, dataDisk, found 'turbo'",
  'unknown-key': "line 13, prox-ops:proxmox.storrage: There is no key 'storrage'. Did you mean 'storage'?",
  'unknown-namespace': "line 20, proxops:networks: There is no namespace 'proxops'. Did you mean 'prox-ops'?",
  'unknown-section': "line 20, prox-ops:rolout: There is no key 'rolout'. Did you mean 'rollout'?",
  'unknown-top-key': "line 2, encryptionsalr: There is no key 'encryptionsalr'. Did you mean 'encryptionsalt'?",
  'version-not-pinned': 'line 16, prox-ops:releases.a.talos: expected a pinned version like v1.12.0, found "latest"',
  'vip-outside-subnet': 'line 4, prox-ops:cluster.vip: expected an address in 10.0.0.0/24, found 10.0.9.9',
  'vlan-of-the-cluster-twice':
    "line 21, prox-ops:networks.iot.vlan: 62 is already used by the cluster's own network. Each VLAN may be used only once.",
  'vlan-twice': 'line 22, prox-ops:networks.dmz.vlan: 62 is already used by iot. Each VLAN may be used only once.',
  'vlan-without-trunk-bridge':
    'line 5, prox-ops:proxmox.trunkBridge: work-1 has a further NIC, but there is no bridge for it. Set proxmox.trunkBridge.',
  'vm-id-twice':
    'line 22, prox-ops:nodes.work-1.vmId: 101 is already used by ctrl-1. Each VM id may be used only once.',
  'silences-nowhere': 'line 23, prox-ops:rollout.silences: expected either service or url, found neither',
  'silences-of-nothing':
    'line 23, prox-ops:rollout.silences: No alert would be silenced, because labels and alerts are both empty. Add an entry to one of them.',
  'silences-service':
    'line 23, prox-ops:rollout.silences.service: expected a Service, as NAMESPACE/NAME, found "alertmanager"',
  'window-cron-hour':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 25 * * SUN': Invalid value for hour: 25",
  'window-cron-never':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 2 30 2 *': a date that never comes",
  'window-cron-seconds':
    "line 23, prox-ops:rollout.windows.0.cron: expected five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN', found '0 0 2 * * SUN': 6 fields",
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
    'line 20, prox-ops:webhook: This secret is not encrypted. Remove it from the file, and store it with: npx prox-ops secrets set webhook',
  'runner-image-unpinned':
    'line 26, prox-ops:automation.runners.image: expected an image pinned by digest, like registry.example.net/prox-ops:v1.2.3@sha256:..., found "registry.example.org/runner:v1"',
  'runner-alone': 'line 27, prox-ops:automation.runners.minimum: expected a whole number from 2 to 5, found 1',
  'runners-over-maximum':
    'line 28, prox-ops:automation.runners.maximum: The maximum of 3 runners is below their minimum of 4. Raise maximum, or lower minimum.',
  'runners-without-driver-access':
    'line 29, prox-ops:addons.driverAccess: The pods of automation.runners would have no access to the cluster. Set addons.driverAccess to true.',
  'suspend-flux-name':
    'line 23, prox-ops:rollout.suspendFlux.0: expected the name of a Kustomization, as NAME or NAMESPACE/NAME, found "my apps"',
  'too-many-aliases': 'line 4: expected aliases that can be resolved, found aliases that expand to too much data',
};
