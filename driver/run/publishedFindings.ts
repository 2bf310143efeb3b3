import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { published, type PublishedFinding } from '@prox-ops/operations/runtime/findings/published';
import type { RunEvent } from './events';

export type PreflightEvent = Extract<RunEvent, { type: 'preflight' }>;

/** The fields `blockers` and `warnings` of JSON and of the event log. */
export function publishedFindings(findings: readonly Finding[]): Record<'blockers' | 'warnings', PublishedFinding[]> {
  const having = (severity: Finding['severity']): PublishedFinding[] =>
    findings.filter((one) => one.severity === severity).map(published);
  return { blockers: having('blocker'), warnings: having('warning') };
}

export function preflightEvent(
  findings: readonly Finding[],
  replicas: PreflightEvent['replicas'] = {},
): PreflightEvent {
  return { type: 'preflight', ...publishedFindings(findings), replicas };
}
