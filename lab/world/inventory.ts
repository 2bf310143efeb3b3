/** Hosts and storages of the emulated Proxmox cluster. */
export interface Inventory {
  /** The release of Proxmox VE. Default: 9.3. */
  release?: ProxmoxRelease;
  hosts: ProxmoxHost[];
  storages: ProxmoxStorage[];
  /** Hosts with one OSD of Ceph each. The first three have the monitors. Absent: RBD storages are external. */
  ceph?: string[];
  /** The bridge that has the hosts' addresses. The others have none. */
  uplink?: { bridge: string; prefix: number; gateway: string; nameservers: string[] };
  /** The datacenter option `next-id`. */
  nextId?: { enforce?: 0 | 1; unique?: 0 | 1; lower?: number; upper?: number };
}

export type ProxmoxRelease = '8.4' | '9.3';

export interface ProxmoxHost {
  name: string;
  /** Address in the lab. */
  address: string;
  cores: number;
  /** Bytes. */
  memory: number;
  bridges: string[];
  /** Of the bridges that do not have 1500. */
  mtus?: Record<string, number>;
  pci: PciDevice[];
  /** Names of the USB and directory mappings that have an entry for this host. */
  usb?: string[];
  dir?: string[];
  /** Bytes of local storages whose size on this host is not their usual `capacity`. */
  capacities?: Record<string, number>;
}

export interface PciDevice {
  /** 0000:01:00.0 */
  path: string;
  /** vendor:device, 10de:2531 */
  id: string;
  subsystemId: string;
  iommuGroup: number;
  description: string;
  /** Name of its PCI resource mapping. */
  mapping: string;
}

export interface ProxmoxStorage {
  name: string;
  type: 'rbd' | 'dir' | 'lvmthin' | 'zfspool';
  /** Only for ZFS. Without it, a disk reserves its whole size. Proxmox reports it only if it was set. */
  sparse?: boolean;
  shared: boolean;
  /** Hosts that can use the storage; all by default. */
  hosts?: string[];
  disabled?: true;
  /** Since 9.3, `vm-vol` allows only the disks of VMs, and `vm-state` only their saved memory. `images` allows both. */
  content: ('images' | 'vm-vol' | 'vm-state' | 'import' | 'iso' | 'vztmpl' | 'snippets' | 'backup')[];
  /** Bytes. */
  capacity: number;
}
