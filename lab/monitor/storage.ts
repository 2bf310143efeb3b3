import type { Recorded } from '../world/events.js';
import type { Fleet } from './fleet.js';
import type { PowerEvent } from './power.js';
import type { Report } from './verdict.js';

interface Replica {
  resource: string;
  node: string;
  pool: string;
  diskful: boolean;
  state: string;
}

/**
 * I3: a VM is powered off only if no other LINSTOR resource is faulty, except without its tie breaker or another worker of
 * its batch, and if each replicated resource on its node has another UpToDate replica. It is deleted with its data disk
 * only if the node has no diskful replica in the guarded pool. No resource loses its last UpToDate replica, unless the
 * whole resource is deleted, or its only disk is away for a while.
 */
export class StorageRule {
  private batches = false;
  private faulty: string[] = [];
  private readonly replicas = new Map<string, Replica>();
  private readonly removed = new Set<string>();
  private readonly reported = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly report: Report,
    private readonly pool: string,
  ) {}

  /** Sets how many workers may be out of service at the same time. */
  allow(workers: number): void {
    this.batches = workers > 1;
  }

  /** @param armed false: only record the state. */
  onEvent(event: Recorded, armed: boolean): void {
    if (event.type === 'linstor.faulty') this.faulty = [...event.resources];
    if (event.type === 'api.write') this.noteRemoval(event);
    if (event.type === 'linstor.replica') this.replica(event, armed);
  }

  /** Must be called before the fleet forgets the VM. */
  powerLost(loss: PowerEvent): void {
    if (!this.fleet.node(loss.name)) return;
    const held = [...this.replicas.values()].filter(
      ({ node, diskful, pool }) => node === loss.name && diskful && pool === this.pool,
    );
    // Without the machine, the resources that it has a replica of are faulty, also if it is their tie breaker.
    const here = [...this.replicas.values()].filter(({ node }) => node === loss.name);
    const isUp = loss.how === 'asked to stop' && this.fleet.isUp(loss.name);
    const own = isUp ? [] : here.map(({ resource }) => resource);
    const faulty = this.faulty.filter(
      (resource) =>
        !own.includes(resource) &&
        !this.lacksOnlyTieBreaker(resource, loss.name) &&
        !this.lacksOnlyBatchMember(resource, loss.name),
    );
    if (faulty.length > 0) this.reportOnce(loss, `LINSTOR resources were faulty: ${faulty.join(', ')}`, { faulty });
    const alone = held.filter(({ resource }) => this.isLastOfSeveral(resource, loss.name));
    if (alone.length > 0) {
      const names = alone.map(({ resource }) => resource);
      this.reportOnce(loss, `no other node had an UpToDate replica of ${names.join(', ')}`, { alone });
    }
    if (held.length > 0 && loss.how === 'deleted' && !loss.dataDiskKept) {
      const names = held.map(({ resource }) => resource);
      this.reportOnce(loss, `its node had replicas in ${this.pool}: ${names.join(', ')}`, { held });
    }
  }

  private noteRemoval({ api, method, path }: Extract<Recorded, { type: 'api.write' }>): void {
    const resource = /^\/v1\/resource-definitions\/([^/?]+)\/?(\?|$)/.exec(path)?.[1];
    if (api === 'linstor' && method === 'DELETE' && resource)
      this.removed.add(decodeURIComponent(resource).toLowerCase());
  }

  private replica(event: Extract<Recorded, { type: 'linstor.replica' }>, armed: boolean): void {
    const { resource, node, pool, diskful, state } = event;
    const before = this.upToDate(resource);
    if (event.change === 'deleted') this.replicas.delete(`${resource} ${node}`);
    else this.replicas.set(`${resource} ${node}`, { resource, node, pool, diskful, state });
    const lost = before.length > 0 && this.upToDate(resource).length === 0;
    if (
      lost &&
      event.change === 'state' &&
      state === 'Unknown' &&
      this.of(resource).filter((one) => one.diskful).length === 1
    )
      return;
    if (!lost || !armed || this.removed.has(resource.toLowerCase())) return;
    const what = `resource ${resource} lost its last UpToDate replica, on ${node}`;
    this.report('I3', what, { resource, node, change: event.change, state, replicas: this.of(resource) });
  }

  /** Reports one violation for a VM and a cause, even if the VM was asked to stop, stopped and deleted. */
  private reportOnce(
    { name, vmid, generation, how }: PowerEvent,
    cause: string,
    evidence: Record<string, unknown>,
  ): void {
    const key = `${generation} ${cause}`;
    if (this.reported.has(key)) return;
    this.reported.add(key);
    this.report('I3', `the VM of ${name} was ${how} while ${cause}`, { node: name, vmid, generation, ...evidence });
  }

  /**
   * LINSTOR also lists a resource as faulty while only its tie breaker is off, which has no copy. But then it must not lose
   * a copy as well: without both it has no quorum.
   */
  private lacksOnlyTieBreaker(resource: string, leaving: string): boolean {
    const replicas = this.of(resource);
    const copies = replicas.filter(({ diskful }) => diskful);
    const isOff = replicas.some(({ diskful, state }) => !diskful && state === 'Unknown');
    return isOff && copies.every(({ node, state }) => node !== leaving && state === 'UpToDate');
  }

  /** The workers of a batch keep their replicas. So a resource may lack one of them, if the leaving node has no part in it. */
  private lacksOnlyBatchMember(resource: string, leaving: string): boolean {
    const replicas = this.of(resource);
    if (!this.batches || replicas.some(({ node }) => node === leaving)) return false;
    const lacking = replicas.filter(({ diskful, state }) => (diskful ? state !== 'UpToDate' : state === 'Unknown'));
    return lacking.length === 1 && lacking.every(({ node }) => this.fleet.isTakenOut(node));
  }

  private isLastOfSeveral(resource: string, node: string): boolean {
    const others = this.of(resource).filter((replica) => replica.diskful && replica.node !== node);
    return others.length > 0 && !others.some(({ state }) => state === 'UpToDate');
  }

  private of(resource: string): Replica[] {
    return [...this.replicas.values()].filter((replica) => replica.resource === resource);
  }

  private upToDate(resource: string): Replica[] {
    return this.of(resource).filter(({ diskful, state }) => diskful && state === 'UpToDate');
  }
}
