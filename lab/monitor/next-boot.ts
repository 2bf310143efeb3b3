import type { Recorded } from '../world/events.js';
import type { Report } from './verdict.js';

/**
 * I12: a run leaves no node with a configuration that it cannot boot. A node counts as finished when the rollout lease no
 * longer names it. What was wrong before, or was done by hand, is not the fault of a run.
 */
export class NextBootRule {
  private leased: readonly string[] = [];
  /** By VM id: the errors of its next boot, and those of them that a run has caused and that are not reported yet. */
  private readonly machines = new Map<number, { node: string; errors: string[]; caused: string[] }>();

  constructor(private readonly report: Report) {}

  /** @param checked whether a new error counts. */
  onEvent(event: Recorded, checked: boolean): void {
    if (event.type === 'vm.deleted') this.machines.delete(event.vmid);
    if (event.type !== 'machine.next-boot') return;
    const { vmid, node, errors } = event;
    const before = this.machines.get(vmid);
    const caused = errors.filter((error) => (before?.errors.includes(error) ? before.caused.includes(error) : checked));
    this.machines.set(vmid, { node, errors, caused });
  }

  onLease(nodes: readonly string[]): void {
    this.check((node) => this.leased.includes(node) && !nodes.includes(node));
    this.leased = nodes;
  }

  /** Also finds a node that was changed without the lease. The watch may not have reported the lease yet. */
  async finishChecks(readLease: () => Promise<readonly string[]>): Promise<void> {
    if (![...this.machines.values()].some(({ caused }) => caused.length > 0)) return;
    const leased = await readLease().catch(() => this.leased);
    this.check((node) => !leased.includes(node));
  }

  private check(isFinished: (node: string) => boolean): void {
    for (const { node, caused } of this.machines.values()) {
      if (caused.length === 0 || !isFinished(node)) continue;
      const errors = caused.splice(0);
      this.report('I12', `${node} was left with a configuration that fails at boot: ${errors.join('; ')}`, {
        node,
        errors,
      });
    }
  }
}
