import type { DiskContent, Hardware, Hypervisors, VirtualDisk, World } from './world.js';

/** A computer that no hypervisor knows. */
export interface Computer {
  name: string;
  /** From 1 to 99, which no VM of Proxmox can have. Events name it as `vmid`. */
  id: number;
  uuid: string;
  mac: string;
  /** What DHCP gives it, in CIDR notation. */
  address: string;
  gateway: string;
  /** The Talos of its boot medium. */
  image: NonNullable<DiskContent['image']>;
  /** GiB of /dev/sdb. Absent: it has only /dev/sda. */
  dataDisk?: number | undefined;
}

const GIB = 2 ** 30;

/** Adds machines without a VM to the hypervisors. Events report their power like that of a VM that a person switches. */
export class BareMetal implements Hypervisors {
  private readonly computers = new Map<number, Hardware>();
  private readonly on = new Set<number>();

  constructor(
    private readonly world: Pick<World, 'events'>,
    private readonly vms: Hypervisors,
  ) {}

  /** Plugs a computer in. It waits in maintenance mode. */
  add({ name, id: vmid, uuid, mac, address, gateway, image, dataDisk }: Computer): void {
    const disk = (slot: string, size: number, content: DiskContent): VirtualDisk => ({
      slot,
      volid: `${name}-${slot}`,
      bytes: size * GIB,
      content,
    });
    // Negative, so that no VM has the same.
    const identity = { vmid, name, host: '', uuid, generation: -vmid, metal: true } as const;
    this.computers.set(vmid, {
      ...identity,
      nics: [{ slot: 'net0', mac, bridge: '' }],
      ipConfigs: [{ address, gateway }],
      disks: [disk('scsi0', 20, { image, state: {} }), ...(dataDisk ? [disk('scsi1', dataDisk, { state: {} })] : [])],
      memory: 4 * GIB,
      cores: 4,
      pci: [],
    });
    this.world.events.emit({ type: 'vm.created', ...identity, template: false, by: 'hand' });
    this.switchOn(vmid);
  }

  switchOn(vmid: number): void {
    const computer = this.computers.get(vmid);
    if (!computer || this.on.has(vmid)) return;
    this.on.add(vmid);
    const { name, host, generation } = computer;
    this.world.events.emit({ type: 'vm.started', vmid, name, host, generation, by: 'hand' });
  }

  hardware(vmid: number): Hardware | undefined {
    return this.computers.get(vmid) ?? this.vms.hardware(vmid);
  }

  running(vmid: number): boolean {
    return this.on.has(vmid) || this.vms.running(vmid);
  }

  guestPowerOff(vmid: number): void {
    const computer = this.computers.get(vmid);
    if (!computer) return this.vms.guestPowerOff(vmid);
    const { name, generation } = computer;
    if (this.on.delete(vmid)) this.world.events.emit({ type: 'vm.stopped', vmid, name, generation, by: 'guest' });
  }

  onShutdown(handler: (vmid: number) => Promise<void>): void {
    this.vms.onShutdown(handler);
  }

  onAgentPing(handler: (vmid: number) => boolean): void {
    this.vms.onAgentPing(handler);
  }
}
