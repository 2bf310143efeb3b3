/*
 * Common kinds of cluster, each after a public source, with the fewest nodes that show the kind. Node N has the address
 * 192.0.2.1N and the VM id 10N. The gateway is 192.0.2.1, and a VIP is 192.0.2.10.
 */

export interface Identity {
  name: string;
  host: string;
  address: string;
  /** Lower case. */
  mac: string;
  role: 'controlplane' | 'worker';
}

export interface PublicCluster {
  talos: string;
  hasVip?: true;
  /** Its NICs are called ens18 and so on, and it ignores cloud-init. */
  isMetal?: true;
  /** Where Talos has the node's address from. */
  layer: 'operator' | 'platform' | 'configuration';
  /** Of an image without a schematic. */
  extensions?: string[] | ((node: Identity) => string[]);
  placeCount?: number;
  /** By name. */
  nodes: Record<string, Identity['role']>;
  /** As Proxmox has them, besides the first NIC. */
  vm: (node: Identity) => Record<string, string>;
  /** For `talosctl gen config`. */
  patches: (node: Identity) => object[];
  /** Changes what that has generated. */
  rewrite?: (configuration: string) => string;
}

export const [GATEWAY, VIP] = ['192.0.2.1', '192.0.2.10'];

const document = (kind: string, fields: object): object => ({ apiVersion: 'v1alpha1', kind, ...fields });
const named = ({ name }: Identity): object => document('HostnameConfig', { hostname: name, auto: 'off' });
const ofControlPlane = ({ role }: Identity, ...patches: object[]): object[] => (role === 'worker' ? [] : patches);
const WITHOUT_CNI = { cluster: { network: { cni: { name: 'none' } }, proxy: { disabled: true } } };

const SIZE = { cores: '4', memory: '4096', cpu: 'host', ostype: 'l26', agent: '1' };
const UEFI = { bios: 'ovmf', machine: 'q35', efidisk0: 'local-lvm:disk-9,efitype=4m,size=4M' };
const SCSI = { scsihw: 'virtio-scsi-single', scsi0: 'local-lvm:disk-0,size=32G,iothread=1' };
const WIZARD = { ...SIZE, ...SCSI, ide2: 'local:iso/metal-amd64.iso,media=cdrom', boot: 'order=scsi0;ide2;net0' };
const withCloudInit = ({ address }: Identity): Record<string, string> => ({
  ...SIZE,
  onboot: '1',
  ide2: 'local-lvm:cloudinit,media=cdrom',
  ipconfig0: `ip=${address}/24,gw=${GATEWAY}`,
});

export const PUBLIC_CLUSTERS = {
  /** Sidero Labs' guide for Proxmox: VMs from the wizard with UEFI, the ISO, DHCP, generated names and no patch. */
  guide: {
    ...{ talos: 'v1.13.7', isMetal: true, layer: 'operator' },
    nodes: { 'talos-a1b-c2d': 'controlplane', 'talos-e3f-g4h': 'worker', 'talos-i5j-k6l': 'worker' },
    vm: () => ({ ...WIZARD, ...UEFI }),
    patches: () => [],
  },

  /** github.com/vehagn/homelab: addresses in both cloud-init and Talos, topology labels, and a worker with its own DNS. */
  cloudInit: {
    ...{ talos: 'v1.12.4', hasVip: true, layer: 'configuration' },
    nodes: { ctrl: 'controlplane', work: 'worker' },
    vm: (node) => ({
      ...{ ...withCloudInit(node), ...SCSI, tags: `k8s;${node.role}` },
      ...(node.role === 'worker' && { nameserver: '198.51.100.53' }),
    }),
    patches: (node) => {
      const nic = {
        ...{ deviceSelector: { hardwareAddr: node.mac }, dhcp: false, addresses: [`${node.address}/24`] },
        routes: [{ network: '0.0.0.0/0', gateway: GATEWAY }],
        ...(node.role === 'controlplane' && { vip: { ip: VIP } }),
      };
      const nodeLabels = { 'topology.kubernetes.io/region': 'home', 'topology.kubernetes.io/zone': node.host };
      return [
        named(node),
        { machine: { nodeLabels, network: { interfaces: [nic] } } },
        ...ofControlPlane(node, WITHOUT_CNI),
      ];
    },
  },

  /** The Terraform module bbtechsys/talos/proxmox: the metal image on virtio0, DHCP, and the first node as the endpoint. */
  module: {
    ...{ talos: 'v1.12.4', isMetal: true, layer: 'operator' },
    nodes: { 'talos-c1': 'controlplane', 'talos-c2': 'controlplane', 'talos-c3': 'controlplane', 'talos-w1': 'worker' },
    vm: ({ role }) => ({
      ...{ ...SIZE, onboot: '1', scsihw: 'virtio-scsi-pci', virtio0: 'local-lvm:disk-0,size=32G' },
      // The first is the module's optional disk.
      ...(role === 'worker' && {
        virtio1: 'local-lvm:disk-1,size=100G,discard=on,iothread=1',
        sata1: 'local-lvm:disk-2,size=50G,cache=writeback,serial=photos,ssd=1',
      }),
    }),
    patches: () => [{ machine: { install: { disk: '/dev/vda' } } }],
  },

  /** github.com/rgl/terraform-proxmox-talos: an image from the imager, addresses only in cloud-init, one LINSTOR node. */
  linstor: {
    ...{ talos: 'v1.13.0', hasVip: true, layer: 'platform' },
    ...{ extensions: ['drbd', 'qemu-guest-agent', 'spin'], placeCount: 1 },
    nodes: { c0: 'controlplane', w0: 'worker' },
    vm: (node) => ({
      ...{ ...withCloudInit(node), ...SCSI, ...UEFI },
      ...(node.role === 'worker' && { scsi1: 'local-lvm:disk-1,size=60G' }),
    }),
    patches: (node) => {
      const modules = [{ name: 'drbd', parameters: ['usermode_helper=disabled'] }, { name: 'drbd_transport_tcp' }];
      const vip = document('Layer2VIPConfig', { name: VIP, link: 'eth0' });
      return [named(node), { machine: { kernel: { modules } } }, WITHOUT_CNI, ...ofControlPlane(node, vip)];
    },
  },

  /** github.com/onedr0p/cluster-template: the only NIC is in a bond, which has the address and the VIP. */
  bond: {
    ...{ talos: 'v1.13.7', hasVip: true, isMetal: true, layer: 'configuration' },
    nodes: { 'k8s-0': 'controlplane', 'k8s-1': 'worker' },
    vm: () => WIZARD,
    patches: (node) => [
      named(node),
      document('LinkAliasConfig', { name: 'uplink', selector: { match: `mac(link.hardware_addr) == "${node.mac}"` } }),
      document('BondConfig', {
        ...{ name: 'bond0', links: ['uplink'], bondMode: 'active-backup' },
        ...{ addresses: [{ address: `${node.address}/24` }], routes: [{ gateway: GATEWAY }] },
      }),
      {
        machine: {
          network: { nameservers: ['198.51.100.53'], disableSearchDomain: true },
          time: { servers: ['198.51.100.123'] },
          kubelet: { nodeIP: { validSubnets: ['192.0.2.0/24'] } },
        },
      },
      WITHOUT_CNI,
      ...ofControlPlane(node, document('Layer2VIPConfig', { name: VIP, link: 'bond0' }), {
        cluster: { apiServer: { certSANs: ['127.0.0.1', VIP] }, etcd: { advertisedSubnets: ['192.0.2.0/24'] } },
      }),
    ],
  },

  /** Talos' page "Advanced Networking": a NIC by its name with a fixed address, and one that Talos ignores. */
  staticByName: {
    ...{ talos: 'v1.11.3', layer: 'configuration' },
    nodes: { cp: 'controlplane', one: 'worker', two: 'worker' },
    vm: ({ mac }) => ({ ...SIZE, ...SCSI, net1: `virtio=${mac.replace(/^02/, '06').toUpperCase()},bridge=vmbr1` }),
    patches: ({ name: hostname, address }) => {
      const routes = [{ network: '0.0.0.0/0', gateway: GATEWAY }];
      const interfaces = [
        { interface: 'eth0', addresses: [`${address}/24`], routes },
        { interface: 'eth1', ignore: true },
      ];
      return [{ machine: { network: { hostname, nameservers: [GATEWAY], interfaces } } }];
    },
  },

  /** Talos' page "Metal Network Configuration": the address was typed into the dashboard, so no file has it. */
  dashboard: {
    ...{ talos: 'v1.12.4', isMetal: true, layer: 'platform' },
    nodes: { cp: 'controlplane', work: 'worker' },
    vm: () => WIZARD,
    patches: () => [],
  },

  /** The Talos appliance of Alga PSA: one node that runs pods, with documents for DHCP and for its name servers. */
  appliance: {
    ...{ talos: 'v1.13.0', isMetal: true, layer: 'operator' },
    nodes: { appliance: 'controlplane' },
    vm: () => WIZARD,
    patches: (node) => [
      named(node),
      document('DHCPv4Config', { name: 'ens18' }),
      document('ResolverConfig', { nameservers: [{ address: '198.51.100.53' }] }),
      { cluster: { allowSchedulingOnControlPlanes: true } },
    ],
  },
} satisfies Record<string, PublicCluster>;
