import type { World } from '../world/world.js';

/** How long the cluster shows a host's last report, in milliseconds. */
const KEPT = 5 * 60_000;

/**
 * What the hosts last reported about themselves, their guests and their storages: names, power state, usage. The
 * cluster's listings show these values, not the current ones. They are stored by id: a new VM is first shown with the
 * values of the VM that had its id before.
 */
export class Figures {
  private readonly reported = new Map<string, { at: number; row: Record<string, unknown> }>();

  constructor(private readonly world: World) {}

  report(id: string, row: Record<string, unknown>): void {
    this.reported.set(id, { at: this.world.clock.now(), row });
  }

  forget(id: string): void {
    this.reported.delete(id);
  }

  /** Undefined if there was no report in the last five minutes. */
  of(id: string): Record<string, unknown> | undefined {
    const found = this.reported.get(id);
    return found && this.world.clock.now() - found.at <= KEPT ? found.row : undefined;
  }
}
