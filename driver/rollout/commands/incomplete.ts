import { heldNodes } from '../../../config/releases/held';
import { isSameRelease } from '../../../config/releases/slots';
import type { StackConfig } from '../../../config/schema';
import { rolledBackText } from '../../plan/failedReleases';
import { heldLines } from '../../plan/heldNodes';
import type { PlannedNode } from '../../plan/rollPlan';
import { ExitCode } from '../../run/exit';
import type { Result } from '../common/outcome';
import type { RollOptions } from '../common/update';

/**
 * The result of a run without a failure, if it leaves a node of its selection on an older release. An owner may want that. But
 * if a rollback is the reason, the release has not arrived, and a job that is tried again must not succeed.
 * @param changed a node that the run has repaired or changed on its older release fails nothing.
 */
export function unlessIncomplete(
  result: Result,
  { nodes, role, failedReleases = [] }: Pick<RollOptions, 'nodes' | 'role' | 'failedReleases'>,
  config: StackConfig,
  changed: PlannedNode[],
): Result {
  const held = heldNodes(config).filter(
    (name) => (nodes?.includes(name) ?? true) && [undefined, config.nodes[name]?.role].includes(role),
  );
  if (held.length === 0) return result;
  const untouched = held.filter((name) => !changed.some((node) => node.name === name));
  const active = config.releases[config.releases.active];
  const failed = failedReleases.filter((one) => untouched.includes(one.node) && isSameRelease(one, active));
  return {
    outcome: 'incomplete',
    exitCode: failed.length > 0 ? ExitCode.blocked : ExitCode.ok,
    message: [...failed.map(rolledBackText), ...heldLines(held), result.message].filter(Boolean).join('\n'),
  };
}
