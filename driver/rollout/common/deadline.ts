import { named, withNext } from '@prox-ops/operations/runtime/words';
import { forSameNodes } from '@prox-ops/operations/runtime/findings/remedy';
import { openingsFrom, openingText, type MaintenanceWindow, type Opening } from '../../../config/releases/windows';
import type { PlannedNode } from '../../plan/rollPlan';
import type { PreflightReport } from '../../plan/preflightReport';
import { duration } from '../../run/format';
import { isDrained, partOf } from '@prox-ops/operations/runtime/contract/nodeChange';

const MINUTE = 60_000;

/** Milliseconds for a node of a kind that was never measured. */
const ASSUMED = { undrained: 10 * MINUTE, drained: 30 * MINUTE };
/** Bytes a millisecond, for replicas whose move was never measured: 50 MiB/s. */
const ASSUMED_RATE = (50 * 2 ** 20) / 1000;
/** An estimate is a median: half of all nodes take longer. */
const MARGIN = 1.25;

export interface Limits {
  /** Empty: at any time. */
  windows: readonly MaintenanceWindow[];
  /** Seconds from `began`, which may be infinite. */
  timeLimit: number;
  began: number;
}

/** Why a run starts no further node. */
export interface OutOfTime {
  /** No later run would start it either. */
  isFinal: boolean;
  message: string;
}

/** Decides which nodes a run has time for, with maintenance windows or a time limit. Without them, that is all nodes. */
export class Deadline {
  private readonly limitEnd: number;
  /** The longest change of each kind in this run, in milliseconds. */
  private readonly measured = new Map<string, number>();

  constructor(
    private readonly limits: Limits,
    private readonly estimates: Pick<PreflightReport, 'expected' | 'replicas'>,
    private readonly clock: { now(): number },
  ) {
    this.limitEnd = limits.began + limits.timeLimit * 1000;
  }

  /** Measures a change, for the estimate of the next ones. */
  async measure<T>(batch: PlannedNode[], change: () => Promise<T>): Promise<T> {
    const began = this.clock.now();
    const result = await change();
    const [node] = batch;
    if (node && batch.length === 1)
      this.measured.set(kindOf(node), Math.max(this.clock.now() - began, this.measured.get(kindOf(node)) ?? 0));
    return result;
  }

  /** The first nodes of a batch that should be finished in time. They leave and join one by one, so their times add up. */
  fitting(batch: PlannedNode[]): PlannedNode[] {
    let left = this.left();
    return batch.filter((node) => (left -= this.needed(node)) >= 0);
  }

  isOver(): boolean {
    return this.left() <= 0;
  }

  /**
   * @param left the nodes that are not changed yet; none if only other changes are.
   * @param hasProgressed this run has changed something, so the next one has less to do before that node.
   */
  outOfTime(left: PlannedNode[], hasProgressed: boolean): OutOfTime {
    const [node] = left;
    const needed = node ? this.needed(node) : 0;
    const { windows, timeLimit } = this.limits;
    const windowEnd = this.windowEnd();
    const isLimit = this.limitEnd < windowEnd;
    const openings = openingsFrom(windows, windowEnd);
    const next = openings.find((opening) => lengthOf(opening) >= needed);
    const needs =
      node && `${node.name} needs about ${duration(needed)}${this.isAssumed(node) ? ' (never measured)' : ''}`;
    if (needs && !hasProgressed) {
      const final = (found: string, remedy: string): OutOfTime => ({
        isFinal: true,
        message: withNext(
          `${needs}, but ${found}, so its change has not begun.`,
          `${remedy}, or run it yourself: ${forSameNodes('roll')}`,
          ' ',
        ),
      });
      if (isLimit || needed > timeLimit * 1000)
        return final(
          `--time-limit leaves ${duration(Math.max(0, this.limitEnd - this.clock.now()))}`,
          'raise the limit',
        );
      if (!next)
        return final(
          `the longest maintenance window has ${duration(Math.max(0, ...openings.map(lengthOf)))}`,
          'raise a duration in rollout.windows',
        );
    }
    const what = isLimit ? 'the timeout' : 'the maintenance window';
    const why =
      needs && !this.isOver() ? `${needs}, and ${what} ends in ${duration(this.left())}` : `${what} has ended`;
    const names = named([...new Set(left.map(({ name }) => name))], Infinity) || 'the changes that replace no node';
    const later = next ?? openings[0];
    const when =
      isLimit || !later
        ? `To continue, run ${forSameNodes('roll')}`
        : `The rollout continues in the window of ${openingText(later)}.`;
    return { isFinal: false, message: `${why}. That leaves ${names} for later. ${when}` };
  }

  private left(): number {
    return Math.min(this.limitEnd, this.windowEnd()) - this.clock.now();
  }

  /** Now, if no window is open. */
  private windowEnd(): number {
    if (this.limits.windows.length === 0) return Infinity;
    const now = this.clock.now();
    const [opening] = openingsFrom(this.limits.windows, now);
    return opening && opening.start <= now ? opening.end : now;
  }

  private isAssumed(node: PlannedNode): boolean {
    return this.estimates.expected[node.name]?.ms === undefined && !this.measured.has(kindOf(node));
  }

  private needed(node: PlannedNode): number {
    const earlier = this.estimates.expected[node.name]?.ms;
    const today = this.measured.get(kindOf(node));
    if (earlier !== undefined) return Math.max(earlier, today ?? 0) * MARGIN;
    const assumed = (isDrained(node) ? ASSUMED.drained : ASSUMED.undrained) + (node.watch ?? 0) * 1000;
    const moving = (this.estimates.replicas[node.name]?.bytes ?? 0) / ASSUMED_RATE;
    return (today === undefined ? assumed : today * MARGIN) + moving;
  }
}

function kindOf(node: PlannedNode): string {
  return `${node.role} ${node.action} ${partOf(node)}`;
}

function lengthOf({ start, end }: Opening): number {
  return end - start;
}
