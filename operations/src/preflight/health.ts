import { ignoredFailures, blockingFailures } from '../checks/healthBeforeDrain.js';
import type { HealthReport } from '../checks/runner.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';

const { blocker, warning } = findingsAbout('health');

/** Health checks that already fail. They run again before each replacement. @param first the node that leaves first. */
export function healthFindings(health: HealthReport, first?: string): Finding[] {
  const usual = 'fix it first. Details: npx prox-ops health';
  return [
    ...blockingFailures(health, first).map((failure) =>
      blocker('health-check-fails', {
        ...failure,
        message: `No node is drained while the health check '${failure.object}' fails. ${failure.message}`,
        remedy: failure.remedy || usual,
      }),
    ),
    ...ignoredFailures(health).map((failure) =>
      warning('health-check-ignored', {
        ...failure,
        message: `The health check '${failure.object}' already fails, so the rollout will ignore this problem. ${failure.message}`,
        remedy: 'fix it first if the health checks should cover it',
      }),
    ),
  ];
}
