import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { command } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';
import { type Difference, differencesOfKind, methodOf } from '../../../config/planner/differences';
import type { PlannedNode } from '../rollPlan';

type Node = Pick<PlannedNode, 'name' | 'differences'>;

/**
 * Up to 0.11, the text of a file could reach a node with other white space. Such a node differs from an unedited stack file,
 * but an update of prox-ops restarts no node. So the owner must name it, unless it leaves service for another reason.
 * @param drained the changes of this run that drain a node.
 */
export function alteredTextFindings(
  drained: Pick<Node, 'name'>[],
  { pending = [], chosen = [] }: { pending?: Node[]; chosen?: string[] },
): Finding[] {
  const due = pending
    .filter(({ name }) => drained.some((one) => one.name === name) && !chosen.includes(name))
    .flatMap(({ name, differences }) => {
      const reasons = differences.filter(isReasonToRestart);
      const altered = differencesOfKind(reasons, 'setting').filter(({ onlySpacing }) => onlySpacing);
      return altered.length > 0 && altered.length === reasons.length ? { name, altered } : [];
    });
  return due.map(({ name, altered }) =>
    findingsAbout('node').blocker('text-altered', {
      node: name,
      object: name,
      message:
        `${name} needs a restart, because ${named(altered.map((one) => one.name))} has other spaces or empty lines there than in ` +
        'the stack file. Earlier releases of prox-ops altered such texts, so only a run that names the node restarts it.',
      next: command('correct the nodes one by one', 'roll', '--nodes', ...due.map((one) => one.name)),
    }),
  );
}

/** Another digest of the boot patches shows that the owner has edited them. */
function isReasonToRestart(difference: Difference): boolean {
  return difference.kind === 'boot patch' || !['none', 'apply'].includes(methodOf(difference));
}
