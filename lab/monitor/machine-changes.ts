import type { Recorded } from '../world/events.js';
import type { Fleet } from './fleet.js';
import type { Report } from './verdict.js';

type Change = Extract<Recorded, { type: 'machine.changed' | 'vm.changed' }>;

/**
 * I11: the machine of a working node changes only while the rollout lease names that node. The monitor cannot see a health
 * gate, but the lease names a node until it has passed one. A broken node is exempt, because the change may be its cure,
 * and so is the return to an earlier state.
 */
export class MachineChangeRule {
  private leased: readonly string[] = [];
  /** The states before the current one, oldest first, for each VM and kind of change. */
  private readonly earlier = new Map<string, string[]>();
  /** "kubelet NODE" and "API server NODE". */
  private readonly down = new Set<string>();
  /** Nodes that worked when their machine last ran. A restart with a change begins by stopping everything. */
  private readonly worked = new Set<string>();
  private readonly checks = new Set<Promise<void>>();

  constructor(
    private readonly fleet: Fleet,
    private readonly report: Report,
    private readonly readLease: () => Promise<string[]>,
  ) {}

  onLease(nodes: readonly string[]): void {
    this.leased = nodes;
  }

  /** Must be called after the fleet has applied the event. @param checked whether a change counts. */
  onEvent(event: Recorded, checked: boolean): void {
    if (event.type === 'machine.changed' || event.type === 'vm.changed') this.onChange(event, checked);
    if (event.type === 'machine.kubelet') this.set(`kubelet ${event.node}`, event.runs);
    if (event.type === 'machine.static-pods') this.set(`API server ${event.node}`, event.serves);
    if (event.type === 'machine.running' && event.role === 'worker') this.set(`API server ${event.node}`, true);
    if (event.type === 'vm.created' || (event.type === 'machine.stage' && event.stage === 'booting'))
      this.worked.delete(this.fleet.owner(event.vmid)?.name ?? '');
    this.recordWorking();
  }

  /** Must be called after every change of the fleet. */
  recordWorking(): void {
    for (const { name, vmid } of this.fleet.known()) {
      if (!this.fleet.isUp(name) || this.fleet.vm(vmid)?.running !== true) continue;
      if (this.down.has(`kubelet ${name}`) || this.down.has(`API server ${name}`)) this.worked.delete(name);
      else this.worked.add(name);
    }
  }

  /** Waits for all running checks. */
  async finishChecks(): Promise<void> {
    while (this.checks.size > 0) await Promise.all(this.checks);
  }

  private set(part: string, works: boolean): void {
    if (works) this.down.delete(part);
    else this.down.add(part);
  }

  private onChange(change: Change, checked: boolean): void {
    const isReturn = this.record(change);
    const node = this.fleet.owner(change.vmid)?.name;
    if (!checked || isReturn || node === undefined || !this.works(node) || this.leased.includes(node)) return;
    const check: Promise<void> = this.confirm(node, change).finally(() => this.checks.delete(check));
    this.checks.add(check);
  }

  /** @returns whether the change returns to an earlier state. */
  private record({ type, generation, before, after }: Change): boolean {
    const key = `${type} ${generation}`;
    const states = this.earlier.get(key) ?? [];
    const at = states.indexOf(after);
    this.earlier.set(key, at < 0 ? [...states, before] : states.slice(0, at));
    return at >= 0;
  }

  private works(node: string): boolean {
    const isLost = this.fleet.reasons(node).some((reason) => reason === 'not Ready' || reason === 'no Kubernetes node');
    return this.worked.has(node) && !isLost && !this.fleet.wasTouchedByHand(node);
  }

  /** The watch may not have reported the lease yet. The API server already knows it. */
  private async confirm(node: string, { type, at, seq }: Change): Promise<void> {
    const leased = await this.readLease().catch(() => this.leased);
    if (leased.includes(node)) return;
    const changed = type === 'vm.changed' ? 'hardware' : 'machine configuration';
    const what = `the ${changed} of ${node} changed while the rollout lease named ${leased.join(', ') || 'no node'}`;
    this.report('I11', what, { node, changed, leased }, { at, seq });
  }
}
