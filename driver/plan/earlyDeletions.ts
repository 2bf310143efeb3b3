import { dependenciesOf, type StateEntry } from '../engine/deployment';
import { isOnlyDeleted, type RollPlan } from './plan';

/**
 * Moves deletions to the start of the plan if their resources depend on a node that changes, as add-ons do on the first
 * control plane. The engine would refuse the update of that node alone.
 * @param resources of the state, which has dependencies before their dependents.
 */
export function withEarlyDeletions(plan: RollPlan, resources: StateEntry[]): RollPlan {
  const affected = new Set(plan.nodes.flatMap(({ urns }) => urns));
  for (const resource of resources)
    if (dependenciesOf(resource).some((urn) => affected.has(urn))) affected.add(resource.urn);
  const early = plan.remaining.filter((one) => one.node === undefined && isOnlyDeleted(one) && affected.has(one.urn));
  return {
    ...plan,
    prepare: [...plan.prepare, ...early],
    remaining: plan.remaining.filter((one) => !early.includes(one)),
  };
}
