import type { FurtherDisk } from '../world/events.js';
import type { World } from '../world/world.js';
import { Access } from './access/access.js';
import { Dhcp } from './dhcp.js';
import { refusal } from './errors.js';
import { Figures } from './figures.js';
import { Firewalls } from './firewalls.js';
import { Hosts } from './hosts.js';
import { LockFiles } from './locks.js';
import { AbsentDevices, PciMappings } from './mappings.js';
import { Memberships } from './memberships.js';
import { Tokens } from './http/tokens.js';
import { Pools } from './pools.js';
import { Tasks } from './tasks.js';
import { Volumes, type Volume } from './volumes.js';
import { isCloudInitDrive, awaitsDetach, detachDrive, ownDrives } from './vm/drives.js';
import { nameOf, type Vm } from './vm/model.js';
import { Vms } from './vm/registry.js';
import { uuidOf } from './vm/smbios.js';

/** The image behind a URL of the image factory. */
export interface ImageSource {
  schematic: string;
  version: string;
  /** Size of the raw image in bytes. */
  size: number;
}

/** Undefined for a URL that no server answers. */
export type ResolveImage = (url: string) => ImageSource | undefined;

/** Callbacks to the guests' operating systems, which lab/talos emulates. */
export interface Guests {
  /** Asks the guest to shut down; resolves when it is ready to lose power. */
  shutdown?: (vmid: number) => Promise<void>;
  /** Whether a guest agent answers. */
  agentPing?: (vmid: number) => boolean;
}

/** The state of the emulated cluster. */
export class Site {
  readonly hosts: Hosts;
  readonly volumes: Volumes;
  readonly vms = new Vms();
  readonly tasks: Tasks;
  readonly locks: LockFiles;
  readonly figures: Figures;
  readonly mappings: PciMappings;
  readonly absentDevices = new AbsentDevices();
  readonly dhcp = new Dhcp();
  readonly pools = new Pools();
  readonly memberships = new Memberships();
  readonly firewalls = new Firewalls();
  readonly ceph = {
    osdsPerHost: 1,
    /** Its only pool, with the steps of its CRUSH rule. */
    pool: { size: 3, steps: ['take default', 'chooseleaf firstn 0 type host', 'emit'] },
    failedOsds: new Set<number>(),
    /** Further health checks, by their code. */
    checks: new Map<string, { message: string; severity?: 'HEALTH_OK' | 'HEALTH_ERR'; muted?: boolean }>(),
    /** Images that Ceph believes to be open, as it does for 30 s after their VM was killed. */
    watched: new Set<string>(),
  };
  readonly tokens = new Tokens();
  readonly access: Access;
  readonly guests: Guests = {};
  /** The certificate that signed the hosts' certificates, in PEM. */
  authority?: string;
  /** When the hosts booted, in milliseconds since the epoch. */
  readonly since: number;
  private readonly powerWatchers = new Map<Vm, Set<() => void>>();

  constructor(
    readonly world: World,
    readonly resolveImage: ResolveImage,
  ) {
    this.since = world.clock.now();
    this.access = new Access(world.faults, world.inventory.release);
    this.hosts = new Hosts(world);
    this.volumes = new Volumes(world);
    this.tasks = new Tasks(world);
    this.locks = new LockFiles(world);
    this.figures = new Figures(world);
    this.mappings = new PciMappings(world.inventory.hosts);
  }

  /** Emits a VM's event. All of them go through here, so that they carry the same fields. */
  announce(
    type: 'vm.created' | 'vm.started' | 'vm.stopped' | 'vm.deleted',
    vm: Vm,
    by: string,
    details: { restored?: true; disks?: FurtherDisk[] } = {},
  ): void {
    const { vmid, generation, host } = vm;
    const who = { vmid, name: nameOf(vm), generation, by };
    const uuid = uuidOf(vm.config);
    const template = vm.config.template === '1';
    if (type === 'vm.stopped') this.world.events.emit({ type, ...who });
    else if (type === 'vm.started') this.world.events.emit({ type, ...who, host, uuid });
    else if (type === 'vm.created') this.world.events.emit({ type, ...who, host, uuid, template, ...details });
    else
      this.world.events.emit({
        type,
        ...who,
        host,
        uuid,
        template,
        dataDiskKept: this.keepsDataDisks(vm, details.disks),
        ...(vm.snapshots?.length && { snapshots: vm.snapshots.map(({ name }) => name) }),
        ...details,
      });
  }

  /** Whether the data disks outlive the VM, or have a full clone. With a removed host, only those on shared storage do. */
  private keepsDataDisks(vm: Vm, freed: FurtherDisk[] = []): boolean {
    const isCopied = (volid: string): boolean => freed.some((disk) => disk.volid === volid && disk.copied);
    if (this.hosts.find(vm.host))
      return !dataDisks(vm).some((volid) => volid.includes(`vm-${vm.vmid}-`) && !isCopied(volid));
    return dataDisks(vm).every((volid) => this.volumes.find(volid, vm.host));
  }

  /** The running VM that has a volume attached. */
  holderOf(volume: Volume): Vm | undefined {
    const attached = (vm: Vm): boolean =>
      vm.power !== undefined &&
      (volume.host === undefined || volume.host === vm.host) &&
      ownDrives(vm.power.config).some(({ drive }) => drive.file === volume.volid);
    return this.vms.all().find(attached);
  }

  /** Removes a volume. @throws PveError when a running VM uses it on block storage; a directory doesn't check. */
  removeVolume(volume: Volume): void {
    const { type } = this.volumes.storage(volume.storage);
    if (type !== 'dir' && (this.holderOf(volume) || this.ceph.watched.has(volume.volid)))
      throw refusal(busyText(type, volume.name));
    this.volumes.free(volume);
  }

  /** Resolves when the VM is powered off. `forget` stops the wait. */
  whenOff(vm: Vm): { off: Promise<void>; forget: () => void } {
    const watchers = this.powerWatchers.get(vm) ?? new Set();
    this.powerWatchers.set(vm, watchers);
    let watcher = (): void => {};
    const off = new Promise<void>((resolve) => (watcher = resolve));
    watchers.add(watcher);
    const forget = (): void => {
      watchers.delete(watcher);
      if (watchers.size === 0) this.powerWatchers.delete(vm);
    };
    return { off, forget };
  }

  /** Cuts the VM's power. */
  powerOff(vm: Vm, by: string): void {
    if (!vm.power) return;
    const { isPaused } = vm.power;
    // Proxmox finishes a pending detach.
    for (const [key, drive] of Object.entries(vm.power.config))
      if (awaitsDetach(vm, key)) detachDrive({ ...vm, volumes: this.volumes }, vm.config, drive);
    delete vm.power;
    if (!isPaused) this.announce('vm.stopped', vm, by);
    const watchers = this.powerWatchers.get(vm);
    this.powerWatchers.delete(vm);
    for (const watcher of watchers ?? []) watcher();
  }
}

function busyText(type: 'rbd' | 'lvmthin' | 'zfspool', name: string): string {
  if (type === 'zfspool') return `zfs error: cannot destroy '${name}': dataset is busy`;
  if (type === 'rbd') return `rbd rm '${name}' error: rbd: error: image still has watchers`;
  return `lvremove 'pve/${name}' error:   Logical volume pve/${name} in use.`;
}

/** The volumes of the disks other than the system disk. */
function dataDisks({ config }: Vm): string[] {
  return ownDrives(config, true)
    .filter(({ key, drive }) => /^(scsi[1-9]|virtio[1-9]|sata|unused)/.test(key) && !isCloudInitDrive(drive))
    .map(({ drive }) => drive.file);
}
