import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { LabError } from '../daemon/errors.js';
import type { ImageFactory } from '../talos/factory/image-factory.js';
import type { InstallerReference } from '../talos/factory/images.js';
import { extensionVersion } from '../talos/factory/releases.js';
import type { Hardware, Hypervisors, VirtualDisk, World } from '../world/world.js';
import { Boot } from './boot.js';
import { dataDiskOf, folderOf, format, systemDiskOf } from './disks.js';
import { RealMachine } from './machine.js';
import type { Parts } from './parts/index.js';
import { createRootfs } from './rootfs.js';

export interface RealFleetOptions {
  hypervisors: Hypervisors;
  images: ImageFactory;
  parts: Parts;
  cgroup: string;
  /** Folder for the output of the machines. */
  consoles: string;
}

/** Real Talos machines on the lab's VMs. They follow the VMs' power state. */
export class RealFleet {
  private readonly byVm = new Map<number, RealMachine>();
  private readonly rootfs = new Map<string, Promise<string>>();

  constructor(
    private readonly world: World,
    private readonly options: RealFleetOptions,
  ) {
    const { events, signal } = world;
    events.on('vm.started', ({ vmid }) => this.powerOn(vmid));
    events.on('vm.stopped', ({ vmid }) => this.byVm.get(vmid)?.cutPower());
    events.on('vm.deleted', ({ vmid, name }) => this.report(name, this.wipe(this.byVm.get(vmid))));
    events.on('vm.stop-requested', ({ vmid, name, how }) => {
      if (how === 'reset') this.report(name, this.byVm.get(vmid)?.reset());
    });
    signal.addEventListener('abort', () => this.running().forEach((machine) => machine.cutPower()));
    options.hypervisors.onAgentPing((vmid) => this.byVm.get(vmid)?.poweredOn ?? false);
    options.hypervisors.onShutdown(async (vmid) => {
      this.byVm.get(vmid)?.shutDown();
      await this.byVm.get(vmid)?.off;
    });
  }

  running(): RealMachine[] {
    return [...this.byVm.values()].filter(({ poweredOn }) => poweredOn);
  }

  /** @throws LabError when no running machine has this name or address. */
  find(node: string): RealMachine {
    const found = this.running().find(({ address, hardware }) => address === node || hardware.name === node);
    if (found) return found;
    const known = this.running().map(({ hardware, address }) => `${hardware.name} (${address})`);
    throw new LabError(`No machine named '${node}' is running. Running: ${known.join(', ') || 'none'}`);
  }

  /** @throws Error when the image does not exist, or the lab has not built its release. */
  installer(image: string): InstallerReference {
    const found = this.options.images.resolveInstaller(image);
    const { talos } = this.options.parts;
    if (found.version in talos) return found;
    throw new LabError(`${image}: not found. Real machines run Talos ${Object.keys(talos).join(' or ')}`);
  }

  private powerOn(vmid: number): void {
    const { hypervisors } = this.options;
    const hardware = hypervisors.hardware(vmid);
    const disk = hardware && systemDiskOf(hardware);
    if (!disk) return;
    // The previous machine has the same address, and may have the same disks.
    const previous = Promise.allSettled([this.byVm.get(vmid)?.off]);
    const machine = new RealMachine(hardware, disk, () => previous.then(() => this.boot(hardware, disk)));
    this.byVm.set(vmid, machine);
    const halted = (): void => {
      if (machine.poweredOn) hypervisors.guestPowerOff(vmid);
    };
    this.report(hardware.name, machine.off.finally(halted));
  }

  private async boot(hardware: Hardware, disk: VirtualDisk): Promise<Boot> {
    const { parts, cgroup, consoles } = this.options;
    const image = disk.content.image!;
    if (!this.rootfs.has(image.version)) this.rootfs.set(image.version, createRootfs(parts, image.version));
    const data = dataDiskOf(hardware);
    return Boot.start({
      hardware,
      cgroup,
      rootfs: await this.rootfs.get(image.version)!,
      disk: await format(disk, 'root'),
      data: data && (await format(data)),
      extensions: this.extensions(image),
      console: join(consoles, `${hardware.name}.log`),
    });
  }

  /** The list that the image factory writes into an image. The extensions themselves are not installed. */
  private extensions({ schematic, version }: InstallerReference): string {
    const listed = this.options.images
      .extensionsOf(schematic)
      .map((name) => ({ name: basename(name), version: extensionVersion(name, version) }));
    const layers = [...listed, { name: 'schematic', version: schematic }];
    return JSON.stringify({ layers: layers.map((metadata, index) => ({ image: `${index}.sqsh`, metadata })) });
  }

  private async wipe(machine: RealMachine | undefined): Promise<void> {
    if (!machine) return;
    machine.cutPower();
    await Promise.allSettled([machine.off]);
    await rm(folderOf(machine.disk), { recursive: true, force: true });
  }

  private report(name: string, work: Promise<void> | undefined): void {
    work?.catch(({ message }: Error) => this.world.events.emit({ type: 'lab.failure', part: name, message }));
  }
}
