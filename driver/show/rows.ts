import { sumBy } from 'es-toolkit/math/sumBy';
import { mean } from 'es-toolkit/math/mean';
import type { RunNode } from '../run/events';
import { isSuccess, type RunOutcome } from '../run/outcomes';
import type { Phase } from '../run/phases';

/** A node in the live view. */
export interface LiveViewRow extends RunNode {
  startedAt?: number;
  ms?: number;
  outcome?: RunOutcome | undefined;
  phase?: Phase;
  phaseAt?: number;
  detail?: string;
}

function isInProgress(row: LiveViewRow): boolean {
  return row.startedAt !== undefined && row.outcome === undefined;
}

/** A node in progress has a second line for its step. */
function linesOf(row: LiveViewRow): number {
  return isInProgress(row) || isAwaited(row) ? 2 : 1;
}

/** The run reports on a node that is in no plan. */
export function isAwaited({ startedAt, role, detail }: LiveViewRow): boolean {
  return startedAt === undefined && role === '' && Boolean(detail);
}

/**
 * Selects the rows that fit: always the nodes in progress, then failed ones, the next ones and the last finished ones.
 * The others are only counted.
 */
export function foldRows(rows: LiveViewRow[], height: number): { before: number; shown: LiveViewRow[]; after: number } {
  if (sumBy(rows, (row) => linesOf(row)) <= height) return { before: 0, shown: rows, after: 0 };
  // Two lines show how many rows are hidden.
  let room = height - 2;
  const kept = new Set<LiveViewRow>();
  for (const row of byImportance(rows)) {
    if (room < linesOf(row) && !isInProgress(row)) break;
    kept.add(row);
    room -= linesOf(row);
  }
  const hidden = rows.filter((row) => !kept.has(row));
  return {
    before: hidden.filter((row) => row.outcome !== undefined).length,
    shown: rows.filter((row) => kept.has(row)),
    after: hidden.filter((row) => row.outcome === undefined).length,
  };
}

function byImportance(rows: LiveViewRow[]): LiveViewRow[] {
  const current = rows.filter(isInProgress);
  const failed = rows.filter((row) => row.outcome !== undefined && !isSuccess(row.outcome));
  const finished = rows.filter((row) => isSuccess(row.outcome)).reverse();
  const pending = rows.filter((row) => row.startedAt === undefined && row.outcome === undefined);
  // Show at least the last two finished nodes.
  return [...current, ...failed, ...finished.slice(0, 2), ...pending, ...finished.slice(2)];
}

/** Expected time of a node: from the plan, or the average of this run, preferably of nodes with the same role. */
export function expectedMs(row: LiveViewRow, rows: LiveViewRow[]): number | undefined {
  if (row.expectedMs !== undefined) return row.expectedMs;
  const finished = rows.filter((other) => isSuccess(other.outcome) && other.outcome !== 'finished');
  const sameRole = finished.filter((other) => other.role === row.role);
  const measured = (sameRole.length > 0 ? sameRole : finished).map((other) => other.ms ?? 0);
  return measured.length === 0 ? undefined : mean(measured);
}

/** Milliseconds until the last node is done; undefined if unknown, or if the last node takes longer than expected. */
export function remainingMs(rows: LiveViewRow[], now: number): number | undefined {
  let [current, later] = [0, 0];
  for (const row of rows.filter(({ outcome }) => outcome === undefined)) {
    const expected = expectedMs(row, rows);
    if (expected === undefined) return undefined;
    if (row.startedAt === undefined) later += expected;
    // Nodes in progress are replaced at the same time.
    else current = Math.max(current, expected - (now - row.startedAt));
  }
  return current + later === 0 ? undefined : current + later;
}
