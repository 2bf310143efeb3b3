import type { Session } from '../clients/session.js';
import type { Clock, ClusterAccess, NodeTarget, Settings } from '../runtime/contract/contract.js';
import { listed, type Mismatch } from '../runtime/errors.js';
import { type Finding, firstMessages } from '../runtime/findings/finding.js';
import { ended } from '../runtime/words.js';
import { ClusterView } from './view.js';

/** What a check works with. */
export interface CheckContext {
  session: Session;
  access: ClusterAccess;
  settings: Settings;
  clock: Clock;
  /** Absent: nothing may be written to the cluster, so the check that needs a Job is skipped. */
  probe?: WritingProbe;
  /** Names of nodes that this run has drained: problems with them and their pods are expected. */
  excused?: readonly string[];
  /** Those of them that are in the same batch. They return with their replicas, and are checked then. */
  away?: readonly string[];
  /** Of all nodes and pods, only this node and its pods are checked. What the whole cluster shares still is. */
  only?: string;
  /** Names of nodes that Kubernetes must know. */
  members?: readonly string[];
  /** Those of them whose VM must have data disks. */
  withDataDisks?: NodeTarget[];
}

/** One round of checks. They all see the same cluster. */
export interface CheckRound extends CheckContext {
  view: ClusterView;
}

/** @param view of a pass that has just begun. Default: the round is a separate pass. */
export function newRound(ctx: CheckContext, view = new ClusterView(ctx.session, ctx.access.controlPlanes)): CheckRound {
  return { ...ctx, view };
}

/** Whether problems of this node count. */
export function isChecked({ excused = [], only }: CheckContext, node: string | undefined): boolean {
  if (only !== undefined) return node === only;
  return node === undefined || !excused.includes(node);
}

/** A test that must write to the cluster. */
export interface WritingProbe {
  look: (ctx: CheckContext) => Promise<CheckResult>;
  /** Discards the last result, so that the next look runs the test again. */
  forget: () => void;
}

export type CheckResult =
  /** `before`: problems that already existed before the replacement, as text. */
  | { outcome: 'pass'; found: string; before?: string }
  /** Without `problems`, the check itself failed, and the state of the cluster is not known. `isLate`: it got no answer in time. */
  | (Mismatch & { outcome: 'fail'; problems?: Finding[]; isLate?: true })
  /** The check does not apply to this cluster. */
  | { outcome: 'skipped'; why: string };

export interface Check {
  id: string;
  describe: string;
  /** What it reads, so that an operator can look at the same data. */
  how: string;
  /** Problems that existed before a replacement are reported, but do not make it fail. */
  excusable?: true;
  /** Checks once. An error counts as a failed check. */
  run: (ctx: CheckRound) => Promise<CheckResult>;
}

export function pass(found: string): CheckResult {
  return { outcome: 'pass', found };
}

export function fail(expected: string, found: string, message: string): Extract<CheckResult, { outcome: 'fail' }> {
  return { outcome: 'fail', expected, found, message };
}

/**
 * The finding of a health check.
 * @param found the problem in a few words.
 * @param more its message, or further fields. `object` must stay the same while the problem lasts, even if a pod is recreated with another name.
 */
export function symptom(found: string, more: string | Partial<Finding> = {}): Finding {
  const details = typeof more === 'string' ? { message: more } : more;
  return {
    code: 'health-check-fails',
    severity: 'blocker',
    topic: 'health',
    object: found,
    found,
    message: ended(found),
    ...details,
  };
}

export function skipped(why: string): CheckResult {
  return { outcome: 'skipped', why };
}

/** Passes with `good` if there are no problems, otherwise fails with the first few. */
export function verdict(problems: (string | Finding)[], expected: string, good: string): CheckResult {
  if (problems.length === 0) return pass(good);
  const all = problems.map((problem) => (typeof problem === 'string' ? symptom(problem) : problem));
  return { ...fail(expected, symptomsText(all), sentencesOf(all).join(' ')), problems: all };
}

/** The first problems, for a person. */
export function sentencesOf(problems: readonly Finding[]): string[] {
  return firstMessages(problems.map(({ message }) => message));
}

/** The first problems as text. */
export function symptomsText(problems: readonly Finding[]): string {
  return listed(problems.map(({ message, found = message }) => found));
}
