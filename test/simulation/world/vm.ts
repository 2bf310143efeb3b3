/** Its kubelet never reports, its Talos API or API server does not answer, or its node is Ready but short of memory. */
export type Defect = 'kubelet' | 'boot' | 'API server' | 'memory';

export interface Release {
  talos: string;
  kubernetes: string;
  schematic: string;
}

/** A Talos in the boot menu. */
export type BootEntry = Pick<Release, 'talos' | 'schematic'>;

/** A VM of Proxmox with the machine in it. */
export interface Vm {
  vmId: number;
  name: string;
  host: string;
  /** SMBIOS UUID; empty until the VM was configured. */
  uuid: string;
  /** Its template's image, and what the configuration asks for. */
  release: Release;
  /** The default of its boot loader, if that is not the Talos that it runs. */
  nextBoot?: BootEntry | undefined;
  /** The entry of its boot menu that is not the default. */
  otherEntry?: BootEntry | undefined;
  /** An upgrade has written GRUB's command line without the kernel arguments of the image. Adopted machines have no GRUB. */
  ignoresImageArguments?: boolean;
  address: string;
  /** Only in an adopted cluster: the platform of its Talos, and the MAC address of its NIC. */
  platform?: 'metal' | 'nocloud';
  mac?: string;
  /** Differs for each VM: a new one has new disks. */
  generation: number;
  /** It registers as its node, too. Requests to their address reach the node's own VM. */
  isClone?: true;
  running: boolean;
  template?: boolean;
  /** How Proxmox finds the holder of a data disk. */
  tags?: string;
  /** Its data disk: `scsi1` of a node's VM, `unused0` of the holder, which owns the disk. */
  disks?: { scsi1?: string; unused0?: string };
  /** Only on the lab's Proxmox: which data its data disk has, if it has one, and whether that outlives the VM. */
  data?: { id?: number; isKept: boolean };
  /** It has booted from an old copy of its system disk, so its member of etcd crashes. */
  hasOldEtcd?: boolean;
  /** Only with `hasOldEtcd`: its etcd says in each start that its files are damaged. */
  hasCorruptEtcd?: true;
  /** The `generation` of the VM from which its system disk was copied. */
  copyOf?: number;
  /** The arguments of the provider that its options in Proxmox follow. Only if the world `showsOptions`. */
  inputs?: Record<string, unknown>;
  lock?: string;
  /** The devices that Proxmox may change while it runs. */
  hotplug?: string;
  stage: 'off' | 'booting' | 'maintenance' | 'installing' | 'running' | 'shutting down';
  /** The state that Proxmox HA keeps it in. */
  ha?: 'started' | 'stopped';
  /** It runs, but has no network. To all others, it is a machine that never ends its boot. */
  isUnplugged?: boolean;
  /** The Kubernetes API was down when a run last stopped it, so that run could take no lease. */
  wasStoppedWithoutApi?: boolean;
  /** Its shutdown never ends. */
  hangs?: true;
  /** The node that it was configured as. */
  node?: { name: string; role: 'controlplane' | 'worker'; satellite: boolean };
  bootId: string;
  bootedAt?: number;
  /** Bytes of the images that it has pulled. */
  downloaded?: number;
  /** The version of its API server. Undefined: its pod shows none, so workers may get a release before it. */
  apiServer?: string;
  broken?: Defect | undefined;
  /** A rollback may have been decided before it was repaired. */
  wasBroken?: true;
}
