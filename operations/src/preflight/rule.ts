import type { Finding } from '../runtime/findings/finding.js';
import type { NodeChange, PreflightCommand, PreflightRequest } from './request.js';

/**
 * A run that must be able to start on a broken cluster, because it may be what repairs it.
 * - `up`, `rollback`: these commands. For example, a bad patch has stopped the API server, and `up` applies the corrected one.
 * - `unfinished run`: an earlier run has left a node out of service. For example, a health check fails because that node is
 *   cordoned, and only a run can return it to service.
 * - `unfinished node`: the same run, but only for the findings about that node. The findings about other nodes still block.
 */
export type Rescue = 'up' | 'rollback' | 'unfinished run' | 'unfinished node';

/** One row of the preflight. */
export interface PreflightRule<Find = unknown> {
  /** The changes that it is asked about. Without one of them, it is not asked. `every run`: also without any change. */
  concerns: 'every run' | ((change: NodeChange) => boolean);
  /** The commands that ask it. Absent: all of them. `plan` counts as `roll`, and a first build as `up`. */
  commands?: PreflightCommand[];
  /** In these runs, its blockers are only warnings. */
  passedBy: Rescue[];
  /** If it blocks, the findings of all other rules are left out. */
  hidesOthers?: true;
  /** It counts the copies of volumes. While a node is broken, its copies do not count, so the result may be too bleak. */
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

export function ask<Input>(
  rules: PreflightRule<(request: PreflightRequest, input: Input) => Finding[]>[],
  request: PreflightRequest,
  input: Input,
): RuleResult[] {
  return rules.flatMap((rule) => {
    const own = requestFor(rule, request);
    return own ? { rule, findings: rule.find(own, input) } : [];
  });
}
