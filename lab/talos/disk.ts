import { randomBytes } from 'node:crypto';
import { isSystemDisk, type Hardware, type TalosImage, type VirtualDisk } from '../world/world.js';

/** A bootable system on the disk. */
export interface InstalledSystem extends TalosImage {
  /** The kernel arguments that an installer has written for GRUB. Absent: those of the image. */
  commandLine?: string[];
}

/** Contents of Talos' partitions on the system disk. */
interface DiskState {
  /** STATE: the machine configuration. */
  configuration?: string;
  /** STATE: its id in the discovery service. */
  identity?: string;
  /** STATE: the host name that Talos derives from the machine's random identity. */
  generatedName?: string;
  /** META: what was typed into the dashboard, besides the address. */
  dashboard?: { gateway: string; nameserver: string };
  /** Not on a real disk: the digest of the settings that the machine ran last. */
  settings?: string;
  /** BOOT: the system that boots next. */
  installed?: InstalledSystem;
  /** EPHEMERAL: etcd's data directory. */
  etcd?: { cluster: string; member: string };
  /** EPHEMERAL: an uploaded snapshot to recover from. */
  recovery?: Buffer;
  /** EPHEMERAL: pulled images, each after its namespace. */
  images?: string[];
  /** EPHEMERAL: the paths that `machine.files` has created. */
  files?: string[];
}

/** Accesses the contents of a VM's system disk. */
export class SystemDisk {
  private constructor(
    readonly disk: VirtualDisk,
    private readonly medium: TalosImage | undefined,
  ) {}

  /** The VM's system disk; undefined when it has none, or neither it nor the CD-ROM has Talos. */
  static of(hardware: Hardware): SystemDisk | undefined {
    const disk = hardware.disks.find(isSystemDisk);
    return disk && (disk.content.image ?? hardware.medium) && new SystemDisk(disk, hardware.medium);
  }

  /** The machine boots from its CD-ROM. */
  get isEmpty(): boolean {
    return this.disk.content.image === undefined;
  }

  /** The system that boots next: initially the disk's image. */
  get installed(): InstalledSystem {
    return this.state.installed ?? this.disk.content.image ?? this.medium!;
  }

  set installed(system: InstalledSystem) {
    this.disk.content.image ??= system;
    this.put('installed', system);
  }

  get identity(): string {
    return (this.state.identity ??= randomBytes(32).toString('base64url'));
  }

  get generatedName(): string {
    const random = (): string => randomBytes(2).toString('hex').slice(1);
    return (this.state.generatedName ??= `talos-${random()}-${random()}`);
  }

  get dashboard(): DiskState['dashboard'] {
    return this.state.dashboard;
  }

  get configuration(): string | undefined {
    return this.state.configuration;
  }

  set configuration(text: string | undefined) {
    this.put('configuration', text);
  }

  get settings(): string | undefined {
    return this.state.settings;
  }

  set settings(digest: string | undefined) {
    this.put('settings', digest);
  }

  get etcd(): DiskState['etcd'] {
    return this.state.etcd;
  }

  set etcd(data: DiskState['etcd']) {
    this.put('etcd', data);
  }

  get recovery(): Buffer | undefined {
    return this.state.recovery;
  }

  set recovery(snapshot: Buffer | undefined) {
    this.put('recovery', snapshot);
  }

  get images(): string[] {
    return this.state.images ?? [];
  }

  set images(images: string[]) {
    this.put('images', images);
  }

  get files(): string[] {
    return this.state.files ?? [];
  }

  set files(paths: string[]) {
    this.put('files', paths);
  }

  private get state(): DiskState {
    return this.disk.content.state;
  }

  private put<K extends keyof DiskState>(key: K, value: DiskState[K] | undefined): void {
    if (value === undefined) delete this.state[key];
    else this.state[key] = value;
  }
}
