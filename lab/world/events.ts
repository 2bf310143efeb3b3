import { appendFileSync } from 'node:fs';

interface Change {
  vmid: number;
  name: string;
  generation: number;
  before: string;
  after: string;
}

/** A disk that may have data: no system disk of Talos, and none of the small drives that a VM needs to boot. */
export interface FurtherDisk {
  volid: string;
  /** The VM id in its name. */
  owner: number;
  /** Where its VM has it, like `scsi1`. */
  slot?: string;
  /** Who has added it to a VM that existed already. */
  addedBy?: string;
  /** Its VM lists it as unused. */
  unused?: true;
  /** It belongs to a template, which cannot change, and a full clone has got its contents. */
  copied?: true;
}

/**
 * Everything that happens in the lab. The safety monitor only uses these events and watches of the Kubernetes API. `by`
 * in VM events is the caller's token id (user@realm!id), 'guest', 'host' for actions of the hypervisor, or 'hand' for
 * commands on the host's console, which have no api.write event.
 */
export type WorldEvent =
  /** A VM or template was created. */
  | {
      type: 'vm.created';
      vmid: number;
      name: string;
      host: string;
      uuid: string;
      template: boolean;
      generation: number;
      by?: string;
      /** It is a machine without a VM. */
      metal?: true;
      /** It comes from a backup. */
      restored?: true;
    }
  /** An API client requested a stop: 'stop' cuts the power, 'shutdown' asks the guest to shut down. */
  | {
      type: 'vm.stop-requested';
      vmid: number;
      name: string;
      generation: number;
      how: 'stop' | 'shutdown' | 'reset';
      by?: string;
    }
  /** A clone gets its `uuid` between its creation and its start. */
  | { type: 'vm.started'; vmid: number; name: string; host: string; generation: number; uuid?: string; by?: string }
  | { type: 'vm.stopped'; vmid: number; name: string; generation: number; by?: string }
  | {
      type: 'vm.deleted';
      vmid: number;
      name: string;
      host: string;
      uuid: string;
      generation: number;
      template: boolean;
      /** No data disk was deleted with it: it had none, or another VM owns it. */
      dataDiskKept?: boolean;
      /** Those that a request has deleted with it. */
      disks?: FurtherDisk[];
      /** The names of its snapshots. */
      snapshots?: string[];
      by?: string;
    }
  /** A request has deleted a disk without its VM. */
  | { type: 'disk.deleted'; disk: FurtherDisk; by: string }
  /**
   * vm.changed: the API has changed a VM's hardware, other than the size of a disk. machine.changed: a configured machine
   * runs another configuration, apart from labels, annotations, taints and the installer. `before` and `after` are digests.
   */
  | ({ type: 'vm.changed' } & Change)
  | ({ type: 'machine.changed' } & Change)
  /** What Talos would refuse if the machine booted from its disks as they are now. */
  | { type: 'machine.next-boot'; vmid: number; node: string; errors: string[] }
  /** A kubelet was started. `runs` is false if it crashes in a loop. */
  | { type: 'machine.kubelet'; node: string; runs: boolean }
  /** A request has named parts for a VM that Proxmox does not have. Before its deletion: the VM itself names them. */
  | { type: 'vm.lacks'; vmid: number; name: string; missing: string[] }
  /** A Proxmox task ended. */
  | { type: 'proxmox.task'; upid: string; task: string; vmid: number; exitstatus: string }
  /** A request that changes something, to any emulated API. Never contains bodies or headers. */
  | {
      type: 'api.write';
      api: 'proxmox' | 'talos' | 'linstor';
      method: string;
      path: string;
      subject: string;
      /** Of a request to Talos. */ machine?: { vmid: number; address: string };
    }
  /** stage: booting, maintenance, installing, running, rebooting, shutting down, resetting, upgrading or off. */
  | { type: 'machine.stage'; vmid: number; node: string; address: string; stage: string }
  /** A machine finished booting. */
  | {
      type: 'machine.running';
      vmid: number;
      node: string;
      address: string;
      role: 'controlplane' | 'worker';
      talosVersion: string;
      schematic: string;
      kubelet: string;
    }
  /** `version` is empty when the control plane has no static pods. `serves`: its API server is ready. */
  | { type: 'machine.static-pods'; node: string; version: string; revision: string; serves: boolean }
  /** `node` is empty when no machine has the VIP. */
  | { type: 'machine.vip'; node: string }
  | { type: 'machine.down'; vmid: number; node: string; address: string }
  | {
      type: 'etcd.member';
      change: 'added' | 'promoted' | 'removed' | 'started' | 'stopped';
      id: string;
      node: string;
      voters: number;
      learners: number;
    }
  | { type: 'etcd.leader'; id: string; node: string }
  | { type: 'etcd.quorum'; has: boolean; live: number; voters: number }
  | { type: 'etcd.snapshot'; node: string; bytes: number; whole: boolean }
  /** status: ONLINE, OFFLINE, or DELETED when the node was removed from the controller's database. */
  | { type: 'linstor.node'; node: string; status: string; flags: string[] }
  /**
   * A replica changed. diskful: it stores data. state: UpToDate, SyncTarget, Inconsistent, Diskless or Unknown (its
   * satellite is offline); without DRBD, Created or Failed. At the same time, state changes come before deletions.
   */
  | {
      type: 'linstor.replica';
      change: 'created' | 'state' | 'deleted';
      resource: string;
      node: string;
      pool: string;
      diskful: boolean;
      state: string;
      flags: string[];
    }
  /** The list of faulty resources (`linstor resource list --faulty`) changed. */
  | { type: 'linstor.faulty'; resources: string[] }
  | { type: 'kubernetes.api'; reachable: boolean }
  | { type: 'fault'; name: string; subject: string; change: 'set' | 'cleared' }
  /** Fingerprint of the Talos secrets in a machine configuration that was applied. */
  | { type: 'talos.identity'; node: string; vmid?: number; fingerprint: string }
  /** An error in the lab itself, not an emulated fault: for example, a control plane program crashed. */
  | { type: 'lab.failure'; part: string; message: string };

/** An event with its sequence number and time (milliseconds since the epoch). */
export type Recorded = WorldEvent & { seq: number; at: number };

/**
 * Append-only event log. Kept in memory and, with `file`, written as JSON lines. Listeners are called synchronously, in
 * the order of events.
 */
export class EventLog {
  private readonly log: Recorded[] = [];
  private readonly listeners = new Set<(event: Recorded) => void>();

  constructor(
    private readonly now: () => number,
    private readonly file?: string,
  ) {}

  emit(event: WorldEvent): void {
    const recorded = { ...event, seq: this.log.length, at: this.now() };
    this.log.push(recorded);
    if (this.file !== undefined) appendFileSync(this.file, `${JSON.stringify(recorded)}\n`);
    for (const listener of [...this.listeners]) listener(recorded);
  }

  /** Calls `listener` for every future event. @returns a function that unsubscribes. */
  subscribe(listener: (event: Recorded) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Calls `listener` for every future event of one type. @returns a function that unsubscribes. */
  on<T extends WorldEvent['type']>(type: T, listener: (event: Extract<Recorded, { type: T }>) => void): () => void {
    return this.subscribe((event) => {
      if (event.type === type) listener(event as Extract<Recorded, { type: T }>);
    });
  }

  all(): readonly Recorded[] {
    return this.log;
  }
}
