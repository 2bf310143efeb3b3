import type { Recorded } from '../world/events.js';
import type { Fleet } from './fleet.js';
import type { Report } from './verdict.js';

/**
 * I10: no node leaves while the API server of a control plane that left before has not answered again. Workloads and
 * devices are not watched: the operator may give them up, and the monitor cannot see where a rollout ends.
 */
export class ApiServerRule {
  private readonly serving = new Set<string>();
  /** Control planes that left while their API server answered. */
  private readonly left = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly report: Report,
  ) {}

  arm(): void {
    this.left.clear();
  }

  onEvent(event: Recorded): void {
    if (event.type === 'machine.running' && event.role === 'worker') this.left.delete(event.node);
    if (event.type !== 'machine.static-pods') return;
    const { node, serves } = event;
    if (serves) {
      this.serving.add(node);
      this.left.delete(node);
    } else this.serving.delete(node);
  }

  /** Call when a node was cordoned. */
  leaves(node: string): void {
    // Nodes that are out of service are a matter of I1, or were removed.
    const missing = [...this.left].filter((other) => other !== node && this.fleet.reasons(other).length === 0);
    if (missing.length > 0)
      this.report('I10', `${node} left before the API server of ${missing.join(', ')} was back`, { node, missing });
    if (this.serving.has(node)) this.left.add(node);
  }

  /** Call when it was uncordoned. If its API server has never stopped, a later failure has another cause. */
  returns(node: string): void {
    if (this.serving.has(node)) this.left.delete(node);
  }
}
