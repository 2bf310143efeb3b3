import type { Hardware } from '../world/world.js';
import { EmulatedBoot } from './boot.js';
import type { FleetContext, Outcome, Guest } from './context.js';
import { SystemDisk } from './disk.js';
import { shutdownFromOutside } from './sequences.js';
import { forever } from './waiting.js';

/**
 * Minimum duration of a reboot in milliseconds. `talosctl reboot --wait` reconnects a second after the first event.
 * When the machine is already running again by then, it waits forever.
 */
const MIN_REBOOT_DURATION = 1800;

/** The operating system on a VM. Boots whenever the VM is powered on. */
export class EmulatedGuest implements Guest {
  /** The current boot; undefined while the VM is off or rebooting. */
  boot: EmulatedBoot | undefined;
  private power: AbortController | undefined;
  private running: Promise<void> = Promise.resolve();

  constructor(
    private readonly fleet: FleetContext,
    /** Hardware at the last power on. */
    private currentHardware: Hardware,
  ) {}

  get vmid(): number {
    return this.currentHardware.vmid;
  }

  get generation(): number {
    return this.currentHardware.generation;
  }

  get hardware(): Hardware {
    return this.currentHardware;
  }

  /** Address of the Talos API, from cloud-init or DHCP. Empty when the machine has no network. */
  get address(): string {
    return this.currentHardware.ipConfigs[0]?.address.replace(/\/\d+$/, '') ?? '';
  }

  /** Host name from the configuration, else the VM's name from cloud-init, else one that Talos generates. */
  get node(): string {
    const { currentHardware: hardware } = this;
    const generated = hardware.withoutCloudInit && SystemDisk.of(hardware)?.generatedName;
    return this.boot?.configuration?.hostname ?? generated ?? hardware.name;
  }

  get poweredOn(): boolean {
    return this.power !== undefined;
  }

  powerOn(hardware: Hardware): void {
    this.currentHardware = hardware;
    const power = new AbortController();
    this.power = power;
    const before = this.running;
    this.running = before
      .then(() => this.run(AbortSignal.any([power.signal, this.fleet.world.signal])))
      .catch((error: unknown) => this.fleet.failed(`talos ${this.node}`, error));
  }

  /** Cuts the power. Resolves when everything on the machine has stopped. */
  powerOff(): Promise<void> {
    this.power?.abort();
    this.power = undefined;
    return this.running;
  }

  /** Resets the machine without a shutdown. */
  pressReset(): void {
    this.boot?.finish('reset');
  }

  /** ACPI shutdown. Never resolves when no operating system is running. */
  async shutdown(): Promise<void> {
    const { boot } = this;
    if (!boot?.reacts) return new Promise(() => undefined);
    await shutdownFromOutside(boot);
  }

  /** Whether the QEMU guest agent answers. */
  get agentAnswers(): boolean {
    return this.boot?.signal.aborted === false && this.boot.services.get('ext-qemu-guest-agent')?.state === 'Running';
  }

  /** Called when the VM and its disks were deleted. */
  deleted(): void {
    const data = SystemDisk.of(this.currentHardware)?.etcd;
    if (data) this.fleet.etcd.dataDeleted(data.cluster, data.member);
  }

  private async run(signal: AbortSignal): Promise<void> {
    let before: Outcome | undefined;
    do {
      before = await this.bootOnce(signal, before);
      if (before === 'reboot') await this.waitForReboot(signal);
    } while (before === 'reboot' || before === 'reset');
    if (before === 'halt') this.fleet.hypervisors.guestPowerOff(this.vmid);
  }

  private async bootOnce(signal: AbortSignal, before: Outcome | undefined): Promise<Outcome> {
    const disk = SystemDisk.of(this.currentHardware);
    // Without Talos on the disk, the firmware waits for a boot device.
    if (!disk) return forever(signal);
    const boot = new EmulatedBoot(this.fleet, this, disk, before === 'reboot');
    this.boot = boot;
    try {
      return await boot.live(signal);
    } finally {
      this.boot = undefined;
      this.fleet.changed();
    }
  }

  private waitForReboot(signal: AbortSignal): Promise<void> {
    const { clock, durations } = this.fleet.world;
    return clock.delay(Math.max(durations.reboot, MIN_REBOOT_DURATION), signal);
  }
}
