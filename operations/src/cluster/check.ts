import type { Session } from '../clients/session.js';
import type { Clock, ClusterAccess, NodeTarget, Settings } from '../runtime/contract/contract.js';
import type { RemainingWork } from '../runtime/time/waiting.js';
import { listed, type Mismatch } from '../runtime/errors.js';
import { firstMessages } from '../runtime/findings/finding.js';
import { ended } from '../runtime/words.js';
import type { PodReference } from './timeoutReasons.js';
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

/** @param view of a pass that has just begun. Default: the round is a pass of its own. */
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

/** One thing that a health check has found wrong. */
export interface Symptom {
  /** Identifies the problem, even if a pod is recreated with another name or the text changes. */
  key: string;
  text: string;
  /** The problem as a sentence. Absent: `text` is one. */
  message?: string;
  /** The node that causes the problem. Only then is the node rolled back for it. Absent: the cause is not known. */
  node?: string;
  /** The pod that does not work. A timeout quotes its events. */
  pod?: PodReference;
  /** Its name for `rollout.acceptMissing`. Absent: it cannot be accepted. */
  subject?: string;
  /** It comes and goes, like the pod of a CronJob, so no baseline shows whether it is new. It stops no rollout. */
  occasional?: true;
  /** Storage that copies data: it only needs time. */
  recovering?: true;
  /** Its controller tries again `at` this time, in milliseconds since the epoch. `ask` returns false if that is forbidden. */
  retry?: { at: number; ask: () => Promise<boolean> };
  /** How far it is from being solved, if that can be measured. */
  left?: RemainingWork;
  /** The broken node that causes it. It does not stop the replacement of that node. */
  curedBy?: string;
  /** What to do if it blocks a rollout. */
  remedy?: string;
}

export type CheckResult =
  /** `before`: problems that already existed before the replacement, as text. */
  | { outcome: 'pass'; found: string; before?: string }
  /** Without `problems`, the check itself failed, and the state of the cluster is not known. `isLate`: it got no answer in time. */
  | (Mismatch & { outcome: 'fail'; problems?: Symptom[]; isLate?: true })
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

/** A problem whose text is also its key. */
export function symptom(text: string, message: string): Symptom {
  return { key: text, text, message };
}

export function skipped(why: string): CheckResult {
  return { outcome: 'skipped', why };
}

/** Passes with `good` if there are no problems, otherwise fails with the first few. A plain text is also its key. */
export function verdict(problems: (string | Symptom)[], expected: string, good: string): CheckResult {
  if (problems.length === 0) return pass(good);
  const all = problems.map((problem) => (typeof problem === 'string' ? { key: problem, text: problem } : problem));
  return { ...fail(expected, symptomsText(all), sentencesOf(all).join(' ')), problems: all };
}

/** The first problems, for a person. */
export function sentencesOf(problems: readonly Symptom[]): string[] {
  return firstMessages(problems.map(({ text, message }) => message ?? ended(text)));
}

/** The first problems as text. */
export function symptomsText(problems: readonly Symptom[]): string {
  return listed(problems.map(({ text }) => text));
}
