import type { HandmadeNode, HandmadeSpec } from '../../lab/handmade/spec';
import type { LabNetwork } from '../../lab/world/network';

/* Clusters in the shapes of public home labs, with the fewest nodes that show the shape. */

const AGENT = 'siderolabs/qemu-guest-agent';
const DELETE = { $patch: 'delete' };
const RELEASE = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

export const REGISTRY_PASSWORD = 'correct-horse-battery';

export function hostname(name: string): object {
  return { apiVersion: 'v1alpha1', kind: 'HostnameConfig', hostname: name, auto: 'off' };
}

/** Addresses from cloud-init, one PCI mapping on two hosts, a cache mode, an inline manifest and a registry password. */
export function terraformLab(network: LabNetwork): HandmadeSpec {
  const vip = network.map('10.20.67.20');
  const node = (name: string, role: HandmadeNode['role'], last: number, host: string, patch: object): HandmadeNode => ({
    ...{ name, role, host, vmid: 800 + last, address: network.map(`10.20.67.${last}`) },
    extensions: ['siderolabs/i915', AGENT],
    options: {
      ...{ machine: 'q35', scsihw: 'virtio-scsi-single', ostype: 'l26', agent: 'enabled=1,type=virtio', onboot: '1' },
      ...{ cpu: 'cputype=host', cores: '4', memory: '8192', balloon: '0', cpuunits: '1024', keyboard: 'en-us' },
      description: 'Managed by Terraform',
      tags: 'k8s',
      scsi0: 'local-lvm:0,cache=writethrough,discard=on,iothread=1,ssd=1',
      net0: `virtio=BC:24:11:2E:C8:0${last},bridge=vmbr1,firewall=0`,
      hostpci0: 'mapping=igpu,pcie=1,rombar=1,x-vga=0',
      ide2: 'local-lvm:cloudinit',
      ipconfig0: network.map(`ip=10.20.67.${last}/23,gw=10.20.66.1`),
    },
    patches: [
      hostname(name),
      {
        machine: {
          nodeLabels: { 'topology.kubernetes.io/zone': host },
          sysctls: { 'fs.inotify.max_user_watches': '1048576' },
          registries: { config: { 'ghcr.io': { auth: { username: 'me', password: REGISTRY_PASSWORD } } } },
        },
      },
      patch,
    ],
  });
  const controlPlane = {
    machine: { network: { interfaces: [{ deviceSelector: { physical: true }, vip: { ip: vip } }] } },
    cluster: {
      allowSchedulingOnControlPlanes: true,
      apiServer: { admissionControl: DELETE },
      inlineManifests: [{ name: 'csi', contents: 'apiVersion: v1\nkind: Secret\nmetadata:\n  name: csi\n' }],
    },
  };
  const files = [
    { op: 'create', path: '/etc/cri/conf.d/20-customization.part', permissions: 0o644, content: '[metrics]\n' },
  ];
  return {
    ...{ clusterName: 'talos', endpoint: `https://${vip}:6443`, ...RELEASE },
    nodes: [
      node('ctrl-00', 'controlplane', 1, 'baldar', controlPlane),
      node('work-00', 'worker', 2, 'odin', { machine: { files } }),
    ],
  };
}

/**
 * The Terraform lab on Ceph and VirtIO, with UEFI, a TPM, firewalls, a domain and an old feature flag. Talos installs no CoreDNS.
 * The worker has a NIC in two further VLANs, a data disk on each bus, speed limits, USB, and a device that no new VM can get.
 */
export function untidyLab(network: LabNetwork): HandmadeSpec {
  const spec = terraformLab(network);
  const system = 'vms-ceph:0,cache=writethrough,discard=on,iothread=1';
  const extended = (node: HandmadeNode, options: Record<string, string>, patch: object): HandmadeNode => ({
    ...node,
    options: {
      ...Object.fromEntries(Object.entries(node.options).filter(([key]) => key !== 'scsi0')),
      ...{ bios: 'ovmf', efidisk0: 'vms-ceph:1,efitype=4m', tpmstate0: 'vms-ceph:1,version=v2.0' },
      ...{ virtio0: system, ide2: 'vms-ceph:cloudinit', numa: '1', vga: 'virtio', startup: 'order=1,up=30' },
      net0: String(node.options['net0']).replace('firewall=0', 'firewall=1,queues=4'),
      ...options,
    },
    patches: [
      ...node.patches,
      hostname(`${node.name}.example.org`),
      { machine: { install: { disk: '/dev/vda' }, features: { rbac: true } } },
      patch,
    ],
  });
  const ofWorker = {
    ...{ name: 'Talos-Worker.01', tags: 'gpu;k8s', hotplug: 'disk,network', localtime: '1' },
    ...{ usb0: 'mapping=zigbee,usb3=1', rng0: 'source=/dev/hwrng' },
    virtio0: `${system},mbps_rd=400,serial=boot`,
    virtio1: 'local-lvm:100,discard=on,iothread=1',
    sata1: 'local-lvm:50,cache=writeback,serial=photos,ssd=1',
    scsi1: 'vms-ceph:60,backup=0,iops_wr=900',
    net1: 'virtio=BC:24:11:2E:C8:62,bridge=vmbr1,tag=62,firewall=1',
    net2: 'virtio=BC:24:11:2E:C8:81,bridge=vmbr0,tag=81,firewall=1,mtu=9000',
  };
  const interfaces = ['10.20.62.2/23', '10.20.81.2/24'].map((address, index) => ({
    interface: `eth${index + 1}`,
    dhcp: false,
    addresses: [network.map(address)],
  }));
  const [controlPlane, ...workers] = spec.nodes;
  return {
    ...spec,
    nodes: [
      extended(controlPlane, {}, { cluster: { coreDNS: { disabled: true } } }),
      ...workers.map((worker) => extended(worker, ofWorker, { machine: { network: { interfaces } } })),
    ],
  };
}

/** The lab's DHCP server derives the address from the MAC. */
export function macFor(address: string): string {
  const bytes = address.split('.').map((byte) => Number(byte).toString(16).padStart(2, '0'));
  return ['02:00', ...bytes].join(':').toUpperCase();
}

/** As in Sidero's guide: VMs from the wizard, with UEFI and the ISO. They have DHCP, generated host names and no cloud-init. */
export function isoLab(network: LabNetwork): HandmadeSpec {
  const node = (name: string, vmName: string, role: HandmadeNode['role'], last: number): HandmadeNode => {
    const address = network.map(`10.20.67.${last}`);
    const options = {
      ...{ name: vmName, agent: '1', balloon: '0', cores: '2', sockets: '1', cpu: 'host', memory: '4096', numa: '0' },
      ...{ bios: 'ovmf', efidisk0: 'local-lvm:1,efitype=4m', machine: 'q35', ostype: 'l26', scsihw: 'virtio-scsi-pci' },
      scsi0: 'local-lvm:0,cache=writethrough',
      net0: `virtio=${macFor(address)},bridge=vmbr0,firewall=1`,
    };
    const place = { host: 'baldar', vmid: 100 + last, address };
    return { name, role, ...place, fromIso: true, extensions: [AGENT], options, patches: [] };
  };
  const first = node('talos-k3f-9xq', 'talos-cp', 'controlplane', 1);
  return {
    ...{ clusterName: 'talos-proxmox-cluster', endpoint: `https://${first.address}:6443` },
    ...{ talos: 'v1.13.7', kubernetes: 'v1.35.2' },
    nodes: [first, node('talos-7hd-w2m', 'talos-w1', 'worker', 2)],
  };
}

/** One node with DHCP on a VLAN, without a VIP, in a pool, on virtio0 and with the defaults of Proxmox. */
export function dhcpLab(network: LabNetwork): HandmadeSpec {
  const address = network.map('10.20.67.1');
  const options = {
    ...{ cpu: 'x86-64-v2-AES', cores: '2', memory: '4096', scsihw: 'virtio-scsi-pci', ostype: 'l26' },
    virtio0: 'local-lvm:0,backup=0',
    net0: `virtio=${macFor(address)},bridge=vmbr1,tag=40,firewall=1`,
    ide2: 'local-lvm:cloudinit',
    ipconfig0: 'ip=dhcp',
  };
  const patch = {
    machine: {
      install: { disk: '/dev/vda' },
      network: { hostname: 'talos-01', interfaces: [{ interface: 'eth0', dhcp: true }] },
    },
    cluster: { allowSchedulingOnControlPlanes: true },
  };
  return {
    ...{ clusterName: 'kube.home', endpoint: `https://${address}:6443`, ...RELEASE, talos: 'v1.11.3' },
    nodes: [
      {
        name: 'talos-01',
        role: 'controlplane',
        vmid: 401,
        host: 'baldar',
        address,
        pool: 'kubernetes',
        extensions: [],
        options,
        patches: [patch],
      },
    ],
  };
}

/**
 * Dual stack with IPv6 first and an IPv6 VIP. The etcd of each control plane advertises a loopback address. The VIP is ::1, the
 * only IPv6 address of this computer's loopback, so only one such lab can run at a time. Nothing connects to the others.
 */
export function ipv6FirstLab(network: LabNetwork): HandmadeSpec {
  const node = (name: string, role: HandmadeNode['role'], last: number, host: string): HandmadeNode => {
    const address = network.map(`10.20.67.${last}`);
    const [mac, gateway, loopback] = [`bc:24:11:00:06:0${last}`, network.map('10.20.66.1'), `fd00:fe::1${last}/128`];
    const nic = {
      ...{ deviceSelector: { hardwareAddr: mac }, dhcp: false, addresses: [`::1${last}/64`, `${address}/23`] },
      routes: [
        { network: '::/0', gateway: 'fe80::1' },
        { network: '0.0.0.0/0', gateway },
      ],
      ...(role === 'controlplane' && { vip: { ip: '::1' } }),
    };
    const interfaces = [nic, { interface: 'dummy0', dummy: true, addresses: [loopback] }];
    const cluster = {
      network: { podSubnets: ['fd00:42::/56', '10.42.0.0/16'], serviceSubnets: ['fd00:43::/112', '10.43.0.0/16'] },
      ...(role === 'controlplane' && { etcd: { advertisedSubnets: [loopback] } }),
    };
    return {
      ...{ name, role, host, address, vmid: 600 + last, extensions: [AGENT] },
      options: {
        ...{ scsihw: 'virtio-scsi-single', ostype: 'l26', agent: '1', cpu: 'host', cores: '4', memory: '8192' },
        scsi0: 'local-lvm:0',
        net0: `virtio=${mac.toUpperCase()},bridge=vmbr1`,
        ide2: 'local-lvm:cloudinit',
        ipconfig0: `ip=${address}/23,gw=${gateway}`,
      },
      patches: [hostname(name), { machine: { network: { interfaces } }, cluster }],
    };
  };
  return {
    ...{ clusterName: 'six', endpoint: 'https://[::1]:6443', ...RELEASE },
    nodes: [
      node('cp01', 'controlplane', 1, 'baldar'),
      node('cp02', 'controlplane', 2, 'odin'),
      node('cp03', 'controlplane', 3, 'baldar'),
      node('wk01', 'worker', 4, 'odin'),
    ],
  };
}

/** A build of the user's own Talos, with the private extension frr. @param digit of its digest. */
export function ownInstaller(network: LabNetwork, digit: string): string {
  return `${new URL(network.imageFactoryUrl).host}/own/frr:${RELEASE.talos}@sha256:${digit.repeat(64)}`;
}

/** The control planes of the IPv6 lab, on Ceph, with an own installer and a swap disk. The last has a GPU, and VLANs on ens19. */
export function ownImageLab(network: LabNetwork): HandmadeSpec {
  const spec = ipv6FirstLab(network);
  const installer = ownInstaller(network, 'a');
  const swap = {
    ...{ apiVersion: 'v1alpha1', kind: 'SwapVolumeConfig', name: 'swap' },
    provisioning: { diskSelector: { match: '!system_disk' }, minSize: '8GiB', maxSize: '8GiB' },
  };
  const extended = (node: HandmadeNode, options: Record<string, string>, ...patches: object[]): HandmadeNode => ({
    ...node,
    installer,
    options: {
      ...node.options,
      ...{ machine: 'q35', scsi0: 'vms-ceph:0', scsi1: 'vms-ceph:10', ide2: 'vms-ceph:cloudinit' },
      ...options,
    },
    patches: [
      ...node.patches,
      { machine: { install: { image: installer } }, cluster: { allowSchedulingOnControlPlanes: true } },
      swap,
      ...patches,
    ],
  });
  const devices = { net1: 'virtio=BC:24:11:00:06:13,bridge=vmbr0', hostpci0: '0000:00:02.0,pcie=1,rombar=0' };
  const trunk = { interface: 'ens19', dhcp: false, vlans: [{ vlanId: 30 }, { vlanId: 31 }] };
  const [first, second, third] = spec.nodes as [HandmadeNode, HandmadeNode, HandmadeNode];
  const last = extended(third, devices, { machine: { network: { interfaces: [trunk] } } });
  return { ...spec, nodes: [extended(first, {}), extended(second, {}), last] };
}

/** Dual stack, a storage and an image for each node, two data disks, USB, a storage network, NUMA, UEFI and a TPM. */
export function talhelperLab(network: LabNetwork): HandmadeSpec {
  const vip = network.map('10.20.67.20');
  const options = (last: number, storage: string): Record<string, string> => ({
    ...{ machine: 'q35', scsihw: 'virtio-scsi-single', ostype: 'l26', agent: '1', onboot: '1', vga: 'virtio' },
    ...{ cpu: 'host', cores: '4', memory: '8192', numa: '1', bios: 'ovmf', startup: `order=${last},up=30` },
    efidisk0: `${storage}:1,efitype=4m`,
    tpmstate0: `${storage}:1,version=v2.0`,
    scsi0: `${storage}:0,discard=on,iothread=1,ssd=1`,
    net0: `virtio=BC:24:11:00:00:0${last},bridge=vmbr1,queues=4`,
    ide2: `${storage}:cloudinit`,
    ipconfig0: network.map(`ip=10.20.67.${last}/23,gw=10.20.66.1`),
  });
  const patches = (name: string, last: number, first: object, ...others: object[]): object[] => {
    const addresses = [network.map(`10.20.67.${last}/23`), `fd00:1::${last}/64`];
    const routes = [
      { network: '0.0.0.0/0', gateway: network.map('10.20.66.1') },
      { network: '::/0', gateway: 'fe80::1' },
    ];
    const nic = {
      deviceSelector: { hardwareAddr: `bc:24:11:00:00:0${last}` },
      dhcp: false,
      addresses,
      routes,
      ...first,
    };
    const subnets = { podSubnets: ['10.42.0.0/16', 'fd00:42::/56'], serviceSubnets: ['10.43.0.0/16', 'fd00:43::/112'] };
    return [
      hostname(name),
      { apiVersion: 'v1alpha1', kind: 'ResolverConfig', nameservers: [{ address: '9.9.9.9' }] },
      { machine: { certSANs: [vip], network: { interfaces: [nic, ...others] } }, cluster: { network: subnets } },
    ];
  };
  const storageNic = { interface: 'eth1', addresses: [network.map('10.20.81.2/24')], mtu: 9000 };
  const mount = {
    destination: '/var/lib/longhorn',
    type: 'bind',
    source: '/var/lib/longhorn',
    options: ['bind', 'rshared'],
  };
  return {
    ...{ clusterName: 'home', endpoint: `https://${vip}:6443`, ...RELEASE },
    nodes: [
      {
        ...{ name: 'control', vmid: 201, host: 'baldar', address: network.map('10.20.67.1'), extensions: [AGENT] },
        role: 'controlplane',
        options: options(1, 'vms-ceph'),
        patches: patches('control', 1, { vip: { ip: vip } }),
      },
      {
        ...{ name: 'storage', vmid: 202, host: 'odin', address: network.map('10.20.67.2') },
        role: 'worker',
        extensions: ['siderolabs/iscsi-tools', AGENT],
        options: {
          ...options(2, 'local-lvm'),
          name: 'Talos-Worker.01',
          scsi1: 'local-lvm:40,discard=on,iothread=1,ssd=1',
          scsi2: 'vms-ceph:30,cache=writeback',
          net1: 'virtio=BC:24:11:00:01:02,bridge=vmbr0,mtu=9000',
          usb0: 'mapping=zigbee,usb3=1',
          rng0: 'source=/dev/hwrng',
        },
        patches: [...patches('storage', 2, {}, storageNic), { machine: { kubelet: { extraMounts: [mount] } } }],
      },
    ],
  };
}

/** A computer without a VM, with a fixed address. @param last from 1 to 9. */
export function metalNode(
  network: LabNetwork,
  last: number,
  role: HandmadeNode['role'],
  dataDisk?: number,
): HandmadeNode {
  const [name, mac] = [`node-${last}`, `02:00:00:00:00:0${last}`];
  const [address, gateway] = [network.map(`10.20.67.${last}`), network.map('10.20.66.1')];
  const link = {
    deviceSelector: { hardwareAddr: mac },
    addresses: [`${address}/23`],
    routes: [{ network: '0.0.0.0/0', gateway }],
  };
  return {
    ...{ name, role, address, vmid: last, host: '', options: {} },
    metal: { uuid: `4c4c4544-0000-4000-8000-00000000000${last}`, mac, gateway, prefix: 23, dataDisk },
    extensions: dataDisk === undefined ? [] : ['siderolabs/drbd'],
    patches: [
      hostname(name),
      { machine: { network: { interfaces: [link] } } },
      ...(role === 'worker' ? [] : [{ cluster: { allowSchedulingOnControlPlanes: true } }]),
    ],
  };
}

/** One computer with a disk for LINSTOR, and no Proxmox. */
export function metalLab(network: LabNetwork): HandmadeSpec {
  const first = metalNode(network, 1, 'controlplane', 100);
  return { clusterName: 'metal', endpoint: `https://${first.address}:6443`, ...RELEASE, nodes: [first] };
}
