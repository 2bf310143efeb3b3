import { listed, PreconditionFailed, type Mismatch } from './errors.js';
import type { NextAction } from './remedy.js';

export const TOPICS = [
  'reachability',
  'lock',
  'node',
  'etcd',
  'version',
  'budget',
  'pod',
  'scheduling',
  'storage',
  'health',
  'template',
  'proxmox',
] as const;
type Topic = (typeof TOPICS)[number];

export const EFFECTS = ['data loss', 'downtime'] as const;

/** A problem that a rollout would have. */
export interface Finding extends Mismatch {
  /** blocker: the rollout would stop, or must not start. warning: it continues, at this cost or after this wait. */
  severity: 'blocker' | 'warning';
  topic: Topic;
  /** The node whose replacement is affected; absent: all of them. */
  node?: string;
  /** A pod, a budget, a LINSTOR resource, a Proxmox host … */
  object: string;
  /** What to do. */
  remedy: string;
  /** It reports only this cost of a change. */
  effect?: (typeof EFFECTS)[number];
}

/** One finding, several or none. */
export type Found = Finding | Finding[];

/** Functions that make findings of this topic, unless they name another one. */
export function findingsAbout(topic: Topic) {
  type Details = Omit<Finding, 'severity' | 'topic'> & { topic?: Topic };
  const make =
    (severity: Finding['severity']) =>
    (details: Details): Finding => ({ severity, topic, ...details });
  return { blocker: make('blocker'), warning: make('warning') };
}

/** Each finding once: a rule about the whole cluster may be asked for several nodes. */
export function distinct(findings: readonly Finding[]): Finding[] {
  return [...new Map(findings.map((finding) => [JSON.stringify(finding), finding])).values()];
}

/**
 * Stops a step at what blocks a plan. @param then what follows the remedies.
 * @throws PreconditionFailed if there are blockers.
 */
export function refuseBlockers(findings: readonly Finding[], then?: NextAction): void {
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  if (blockers.length === 0) return;
  const all = (text: (finding: Finding) => string): string => listed([...new Set(blockers.map(text))], 8);
  const fix = all(({ remedy }) => remedy);
  const [expected, found] = [all((one) => one.expected), all((one) => `${one.object}: ${one.found}`)];
  throw new PreconditionFailed(expected, found, then ? { ...then, fix } : fix);
}
