import { symptomsText, type Check, type CheckResult, sentencesOf } from './check.js';
import type { Finding } from '../runtime/findings/finding.js';

/**
 * The problems before a node's replacement: `check object` of each, with its count. Plain JSON, kept in the lease while
 * the node is out of service.
 */
export type Baseline = Record<string, number>;

/** The cluster before a run, for what is a problem only if it is new. Plain JSON, kept in the lease until another run begins. */
export interface ClusterBaseline {
  /** The last run that was responsible for it. */
  run: string;
  /** These two are by node. See `nodeMarks.ts`. */
  taints: Record<string, string[]>;
  conditions: Record<string, string[]>;
  /** The term of etcd and the restarts of system pods, unless they are 0. Absent: the next reading sets them. */
  counters?: Record<string, Counter> | undefined;
  /** The system pods that had restarted already. Their restarts do not count. */
  restarting: string[];
  /** The nodes that the run has changed. */
  changed: string[];
  /** By node: the boot id with which it has passed its health gate in this run. Absent in a lease of an earlier release. */
  boots?: Record<string, string>;
}

/** What the health gate of a changed node adds to the baseline. */
export interface GateReading {
  counters?: ClusterBaseline['counters'];
  boot?: string | undefined;
}

/** Its last value, and how far it has risen during the run without a change that explains it. */
export type Counter = [value: number, rises: number];

/** Most problems that are kept, because the size of an annotation is limited. Any further ones count as new. */
const MOST = 500;

/** @param checks the checks that ran, with their results. */
export function baselineOf(checks: readonly { check: Check; result: CheckResult }[]): Baseline {
  const baseline: Baseline = {};
  for (const { check, result } of checks) {
    if (check.excusable !== true || result.outcome !== 'fail') continue;
    for (const { object } of result.problems ?? []) {
      const name = nameOf(check, object);
      if (name in baseline || Object.keys(baseline).length < MOST) baseline[name] = (baseline[name] ?? 0) + 1;
    }
  }
  return baseline;
}

/**
 * The result without the problems that existed before. Each is ignored only as often as it existed: if one pod of a
 * workload crashed before and now a second one does, the second is a new problem.
 */
export function withoutKnown(check: Check, result: CheckResult, baseline: Baseline): CheckResult {
  if (check.excusable !== true || result.outcome !== 'fail' || result.problems === undefined) return result;
  const left = { ...baseline };
  const fresh: Finding[] = [];
  const known: Finding[] = [];
  for (const problem of result.problems) {
    const name = nameOf(check, problem.object);
    const count = left[name] ?? 0;
    left[name] = count - 1;
    (count > 0 ? known : fresh).push(problem);
  }
  if (known.length === 0) return result;
  if (fresh.length > 0)
    return { ...result, found: symptomsText(fresh), message: sentencesOf(fresh).join(' '), problems: fresh };
  return { outcome: 'pass', found: `nothing new; as before: ${symptomsText(known)}`, before: symptomsText(known) };
}

function nameOf({ id }: Check, object: string): string {
  return `${id} ${object}`;
}
