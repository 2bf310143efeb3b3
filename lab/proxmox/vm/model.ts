import type { DiskContent } from '../../world/world.js';

/** A VM's configuration as in its file: one text for each key, without the lock. */
export type Config = Record<string, string>;

/** A VM or template. Plain data, so that it can be serialised. */
export interface Vm {
  vmid: number;
  /** Unique for each VM ever created in the lab, unlike the vmid. */
  generation: number;
  host: string;
  config: Config;
  /** clone, create, migrate ...: the operation that locks the VM. */
  lock?: string;
  /** Only people create them. */
  snapshots?: Snapshot[];
  /** Set while the VM runs. */
  power?: Power;
}

export interface Snapshot {
  name: string;
  /** Seconds since the epoch. */
  time: number;
  config: Config;
  /** By volume id. */
  contents: Record<string, DiskContent>;
  hasMemory: boolean;
}

/** What vzdump saves of a VM. It does not depend on the VM or its host. */
export interface Backup {
  vmid: number;
  config: Config;
  /** By the drive's key. */
  disks: Record<string, { bytes: number; content: DiskContent }>;
}

/** A running VM as its guest sees it: without configuration changes since its start. */
export interface Power {
  pid: number;
  /** Milliseconds since the epoch. */
  since: number;
  /** The configuration at its start. */
  config: Config;
  /** Contents of its cloud-init drive; empty without one. */
  cloudInit: Config;
  /** Its PCI devices: addresses on the host by hostpciN. */
  pci: Record<string, string>;
  /** QEMU runs, but the guest does not. */
  isPaused?: true;
}

export function nameOf(vm: Vm): string {
  return vm.config.name ?? `VM ${vm.vmid}`;
}

export function isTemplate(vm: Vm): boolean {
  return vm.config.template === '1';
}

export function isInSnapshot(vm: Vm, volid: string): boolean {
  return vm.snapshots?.some(({ contents }) => volid in contents) ?? false;
}

/** Bytes. Default: 512 MiB. `memory` may be written as `current=N`. */
export function memoryOf(config: Config): number {
  return Number(config.memory?.replace(/^current=/, '') ?? 512) * 2 ** 20;
}

export function coresOf(config: Config): number {
  return Number(config.vcpus ?? Number(config.sockets ?? 1) * Number(config.cores ?? 1));
}
