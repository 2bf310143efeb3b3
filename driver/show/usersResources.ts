import { named } from '@prox-ops/operations/runtime/words';
import { usersLosses, usersResourceText, type UsersLoss } from '../engine/state/usersResources';
import { remainingInRun, type Plan } from '../plan/rollPlan';
import type { Plan as PublicPlan } from '../run/results';
import { splitUrn } from '../run/urn';

export function usersLossesJson(plan: Plan): PublicPlan['ownResources'] {
  return usersLosses(remainingInRun(plan)).map(({ urn, action }) => {
    const { type, name } = splitUrn(urn);
    return { urn, type, name, action };
  });
}

/** One sentence for the deleted resources, and one for the replaced ones. Each resource is named, however many there are. */
export function usersLossLines(losses: readonly UsersLoss[]): string[] {
  return [...Map.groupBy([...losses], fateOf)].map(([fate, same]) => {
    const resources = same.length === 1 ? 'resource' : 'resources';
    return `Your own ${resources} ${named(same.map(usersResourceText), Infinity)} ${fate}.`;
  });
}

function fateOf({ action, isUncertain }: UsersLoss): string {
  return action === 'delete' ? 'will be deleted' : `${isUncertain ? 'may' : 'will'} be replaced`;
}

/** `delete 1 of your own resources`, for a confirmation prompt below the sentences. */
export function usersLossActions(losses: readonly UsersLoss[]): string[] {
  return [...Map.groupBy([...losses], ({ action }) => action)].map(
    ([action, same]) => `${action} ${same.length} of your own resources`,
  );
}
