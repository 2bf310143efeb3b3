import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import type { StackConfig } from '../../../config/schema';
import type { ReadableStack } from '../../engine/state/directRead';
import { isWanted, rolledBackText } from '../failedReleases';
import { planPorts } from '../ports';

const { warning } = findingsAbout('version');

/**
 * The stack file keeps only the node that was rolled back on its release, so the next run would try the bad one on another.
 * @param outdated the nodes that do not run their release of the stack file yet.
 */
export async function failedReleaseFindings(
  stack: ReadableStack,
  outdated: string[],
  config: StackConfig,
): Promise<Finding[]> {
  if (outdated.length === 0) return [];
  const failed = await planPorts(stack).readFailedReleases(stack.workspace.workDir, stack.name);
  return failed.flatMap((release) => {
    const next = [...new Set(outdated)].filter((name) => isWanted(release, config, name));
    if (next.length === 0) return [];
    return warning('release-failed-before', {
      object: `the rollback of ${release.node}`,
      message: `${rolledBackText(release)} The same release may also fail on ${named(next)}.`,
      next: person(
        `Fix the cause first, which this shows in the folder of that run: ${proxOps(`report ${release.run}`)}\n` +
          `To give the release up instead: ${proxOps('release --undo')}`,
      ),
    });
  });
}
