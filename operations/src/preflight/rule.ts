import type { Finding } from '../runtime/finding.js';
import { person, withText } from '../runtime/ways.js';
import type { NodeChange, PreflightCommand, PreflightRequest } from './request.js';

/**
 * A run that may be the cure for a broken cluster.
 * - `up`, `rollback`: these commands.
 * - `unfinished run`: any node is out of service. It must return, and may be the cause of the problem.
 * - `unfinished node`: the same, but only for the findings about that node.
 */
export type Rescue = 'up' | 'rollback' | 'unfinished run' | 'unfinished node';

/** One row of the preflight. */
export interface PreflightRule<Find = unknown> {
  /** The changes that it is asked about. Without one of them, it is not asked. `every run`: also without any change. */
  concerns: 'every run' | ((change: NodeChange) => boolean);
  /** Absent: all commands. `plan` counts as `roll`, and a first build as `up`. */
  commands?: PreflightCommand[];
  /** For these, its blockers are only warnings. */
  passedBy: Rescue[];
  /** If it blocks, the advice of all other findings would mislead. */
  hidesOthers?: true;
  /** It counts copies, and those on a broken node do not count. So a later node may only seem to have the last one. */
  countsCopies?: true;
  find: Find;
}

export interface RuleResult {
  rule: PreflightRule;
  findings: Finding[];
}

/** The request with the changes that the rule concerns. Undefined if it is not asked. */
export function requestFor(
  { concerns, commands }: PreflightRule,
  request: PreflightRequest,
): PreflightRequest | undefined {
  if (commands && !commands.includes(request.command ?? 'roll')) return undefined;
  if (concerns === 'every run') return request;
  const changes = request.changes.filter(concerns);
  return changes.length > 0 ? { ...request, changes } : undefined;
}

/** Which rescues a run is. */
export interface RescueFacts {
  command: PreflightCommand;
  isResumed: boolean;
  unfinished: string[];
}

export function afterRescues(
  { rule, findings }: RuleResult,
  { command, isResumed, unfinished }: RescueFacts,
): Finding[] {
  const passes = (rescue: string): boolean => rule.passedBy.some((one) => one === rescue);
  return findings.map((finding) => {
    if (passes(command)) return asWarning(finding, `The preflight lets ${command} pass, because it may be the cure.`);
    const isOfUnfinished = passes('unfinished node') && unfinished.includes(finding.node ?? '');
    return isOfUnfinished || (isResumed && passes('unfinished run')) ? asWarning(finding) : finding;
  });
}

const CHECKED_AGAIN =
  'The node in progress may be the cause, so this does not block yet. It is checked again before the next node.';

export function asWarning(finding: Finding, why = CHECKED_AGAIN): Finding {
  if (finding.severity === 'warning') return finding;
  return { ...finding, severity: 'warning', next: finding.next ? withText(finding.next, why) : person(why) };
}
