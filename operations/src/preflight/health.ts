import { ignoredFailures, blockingFailures } from '../checks/healthBeforeDrain.js';
import type { HealthReport } from '../checks/runner.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';

const { blocker, warning } = findingsAbout('health');

/** Health checks that already fail. They run again before each replacement. @param first the node that leaves first. */
export function healthFindings(health: HealthReport, first?: string): Finding[] {
  return [
    ...blockingFailures(health, first).map(({ id, expected, found, remedy }) =>
      blocker({ object: id, expected, found, remedy: remedy || 'fix it first. Details: prox-ops health' }),
    ),
    ...ignoredFailures(health).map(({ id, expected, found }) =>
      warning({
        object: id,
        expected,
        found,
        remedy: 'ignored by the health checks after each replacement; fix it first if they should include it',
      }),
    ),
  ];
}
