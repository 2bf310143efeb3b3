import { say } from '../../tools/print';
import type { LoggedEvent } from '../run/events';
import { printable } from '../run/format';
import type { NodeVersions } from './direction';
import { onlyOnce } from './findings';
import { eventText, PHASE_RESULTS } from './text';

/** Milliseconds. Most waits are over sooner. */
const WAIT_SHOWS_AFTER = 5_000;

/** Prints the events that a person needs, each with its time. */
export class StepLog {
  private readonly isNew = onlyOnce();
  private nodes: readonly NodeVersions[] = [];
  /** The latest reason for which each node waits. */
  private readonly waits = new Map<string | undefined, { event: LoggedEvent; timer: NodeJS.Timeout }>();

  constructor(private readonly out: NodeJS.WritableStream) {}

  add(event: LoggedEvent): void {
    if (event.type === 'run.started') this.nodes = event.nodes;
    const node = 'node' in event ? event.node : undefined;
    if (event.type === 'progress' && event.detail === 'wait') return this.hold(node, event);
    if (event.type === 'run.finished') [...this.waits.keys()].forEach((one) => this.release(one));
    // The engine may report the start of a phase after its first line.
    else if (event.type !== 'phase.started') this.release(node);
    if (!isRoutine(event)) this.print(event);
  }

  private hold(node: string | undefined, event: LoggedEvent): void {
    const show = (): void => this.print({ ...(this.release(node) ?? event), at: new Date().toISOString() });
    this.waits.set(node, { event, timer: this.waits.get(node)?.timer ?? setTimeout(show, WAIT_SHOWS_AFTER).unref() });
  }

  private release(node: string | undefined): LoggedEvent | undefined {
    const wait = this.waits.get(node);
    clearTimeout(wait?.timer);
    this.waits.delete(node);
    return wait?.event;
  }

  private print(event: LoggedEvent): void {
    for (const line of eventText(event, this.isNew, this.nodes)?.split('\n') ?? [])
      say(`${event.at.slice(11, 19)} ${printable(line)}`, this.out);
  }
}

/** The other phases say themselves what they have done, and the summary has their times. */
function isRoutine(event: LoggedEvent): boolean {
  if (event.type === 'phase.finished') return !(event.phase in PHASE_RESULTS);
  return event.type === 'progress' && event.detail === 'routine';
}
