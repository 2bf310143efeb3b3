import { counted, named, capitalized } from '@prox-ops/operations/runtime/words';
import { usersLosses } from '../engine/state/usersResources';
import { remainingInRun, type RollPlan } from '../plan/rollPlan';
import { namesByVerb, namesOf } from '../show/planView';
import { usersLossActions } from '../show/usersResources';

/** More nodes are counted. The table above the confirmation prompt has their names. */
const MOST_NAMES = 3;

/** What `roll` asks before its first change. @param parallel how many workers may be replaced at once. */
export function rollPrompt(plan: Pick<RollPlan, 'nodes'> & Partial<RollPlan>, parallel = 1): string {
  const { nodes, removed = [], takenBack = [] } = plan;
  if (takenBack.length > 0) return `Give ${named(takenBack)} the previous settings back?`;
  const ofUser = usersLossActions(usersLosses(remainingInRun(plan)))
    .map((action) => `, and ${action}`)
    .join('');
  if (nodes.length + removed.length === 0) return `Apply these changes${ofUser}? No node is drained or restarted.`;
  const changes = namesByVerb(nodes).map(
    ([verb, names]) => `${verb} ${names.length > MOST_NAMES ? counted(names.length, 'node') : named(names)}`,
  );
  const all = [...(removed.length > 0 ? [`delete the incomplete ${named(removed)}`] : []), ...changes].join(', and ');
  const pace = parallel > 1 ? `, up to ${parallel} workers at the same time` : ', one node at a time';
  return `${capitalized(all)}${namesOf(nodes).length > 1 ? pace : ''}${ofUser}?`;
}
