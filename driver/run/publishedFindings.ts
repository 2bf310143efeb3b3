import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { published, type PublishedFinding } from '@prox-ops/operations/runtime/findings/published';
import type { RunEvent } from './events';

export type PreflightEvent = Extract<RunEvent, { type: 'preflight' }>;

export function bySeverity(findings: readonly Finding[]): Record<'blockers' | 'warnings', Finding[]> {
  return {
    blockers: findings.filter(({ severity }) => severity === 'blocker'),
    warnings: findings.filter(({ severity }) => severity === 'warning'),
  };
}

/** The fields `blockers` and `warnings` of JSON and of the event log. */
export function publishedFindings(findings: readonly Finding[]): Record<'blockers' | 'warnings', PublishedFinding[]> {
  const { blockers, warnings } = bySeverity(findings);
  return { blockers: blockers.map(published), warnings: warnings.map(published) };
}

export function preflightEvent(
  findings: readonly Finding[],
  replicas: PreflightEvent['replicas'] = {},
): PreflightEvent {
  return { type: 'preflight', ...publishedFindings(findings), replicas };
}

/** The field `findings` of an event that ends a change or a run. It is absent without any. */
export function findingsField(findings: readonly Finding[] = []): { findings?: PublishedFinding[] } {
  return findings.length > 0 ? { findings: findings.map(published) } : {};
}
