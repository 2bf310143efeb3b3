import type { NodePlan } from '../../../config/plan';

/** How an owner has made a cluster. */
export interface Shape {
  platform: 'metal' | 'nocloud';
  /** The host names, by the names in stack.yaml. Default: the same. */
  names?: Record<string, string>;
  /** The options of a VM in Proxmox, besides its size, its disks and its NIC. */
  vm: (node: NodePlan, storage: string) => Record<string, string>;
  /** Options of its system disk. */
  disk: string;
  /** What the owner has added to the machine configuration. */
  patches: (node: NodePlan) => object[];
}

export const [VIP, GATEWAY, NAME_SERVER] = ['127.251.0.9', '127.251.0.254', '127.251.0.253'];
export const ISO = 'iso/metal-amd64.iso';

const hostname = (fields: object): object => ({ apiVersion: 'v1alpha1', kind: 'HostnameConfig', ...fields });

function withVip({ role }: NodePlan, nic: object): object[] {
  const interfaces = [{ deviceSelector: { physical: true }, ...nic, vip: { ip: VIP } }];
  return role === 'worker' ? [] : [{ machine: { network: { interfaces } } }];
}

export const SHAPES = {
  /** VMs from Proxmox's wizard, with UEFI and the ISO. They have DHCP, generated host names and no cloud-init. */
  ISO: {
    platform: 'metal',
    // Their order says nothing about their roles.
    names: {
      ...{ c1: 'talos-k3f-9xq', c2: 'talos-0ve-r81', c3: 'talos-zp4-hh2' },
      ...{ w1: 'talos-7hd-w2m', w2: 'talos-t5c-aa0', w3: 'talos-b9n-e6j', w4: 'talos-m2y-4ud' },
    },
    vm: (_node, storage) => ({
      ...{ bios: 'ovmf', machine: 'q35', efidisk0: `${storage}:1,efitype=4m`, scsihw: 'virtio-scsi-pci' },
      ...{ ide2: `local:${ISO},media=cdrom`, boot: 'order=scsi0;ide2;net0', numa: '0', description: 'From the guide.' },
    }),
    disk: 'cache=writethrough',
    patches: (node) => [hostname({ auto: 'stable' }), ...withVip(node, { dhcp: true })],
  },

  /** VMs from a disk image, with their addresses in cloud-init, tags and topology labels. */
  Terraform: {
    platform: 'nocloud',
    vm: ({ address }, storage) => ({
      ...{ scsihw: 'virtio-scsi-single', onboot: '1', boot: 'order=scsi0', tags: 'k8s;terraform' },
      ...{ ide2: `${storage}:cloudinit`, ipconfig0: `ip=${address}/24,gw=${GATEWAY}`, nameserver: NAME_SERVER },
      description: 'Managed by Terraform',
    }),
    disk: 'discard=on,iothread=1,ssd=1',
    patches: (node) => [
      hostname({ hostname: node.name, auto: 'off' }),
      { machine: { nodeLabels: { 'topology.kubernetes.io/region': 'home' } } },
      ...withVip(node, {}),
    ],
  },
} satisfies Record<string, Shape>;

export type ShapeName = keyof typeof SHAPES;

/** @param name in stack.yaml. */
export function nodeName(shape: ShapeName | undefined, name: string): string {
  return (shape && (SHAPES[shape] as Shape).names?.[name]) ?? name;
}
