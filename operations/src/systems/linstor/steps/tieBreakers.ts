import { answerText, type Linstor } from '../client/client.js';
import type { LinstorDefinition } from '../client/types.js';
import { fenced } from '../../../lease/rolloutLease.js';
import { counted } from '../../../runtime/words.js';
import type { Step } from '../../../step/step.js';
import { readView } from '../placement.js';
import { placesForTieBreaker, TIE_BREAKERS } from '../protection.js';
import { sameName } from '../rules.js';
import { callController } from '../controller.js';
import { errorsOf } from './guard.js';

const NUDGE = 'Aux/prox-ops.io/nudge';

/**
 * A change that leaves the properties as they are, and makes LINSTOR look for a tie breaker. It looks when that property is
 * written, but updates the satellites only if another one has changed. It applies overrides before deletions.
 */
export function searchForTieBreaker({ props }: LinstorDefinition): Parameters<Linstor['setDefinitionProperties']>[1] {
  const value = props?.[TIE_BREAKERS];
  return value === undefined
    ? { override_props: { [NUDGE]: 'true' }, delete_props: [NUDGE, TIE_BREAKERS] }
    : { override_props: { [NUDGE]: 'true', [TIE_BREAKERS]: value }, delete_props: [NUDGE] };
}

/**
 * LINSTOR looks for a tie breaker when a node is restored or connects. The node was closed to replicas then, and opening
 * it starts no new search, so the quorum would stay off.
 */
export async function returnTieBreakers(step: Step, linstor: Linstor): Promise<void> {
  const view = await callController(step, () => readView(linstor));
  const own = view.nodes.filter(({ name }) => sameName(name, step.node.name));
  const lacking = view.definitions.filter((definition) => placesForTieBreaker(view, definition, own).length > 0);
  for (const definition of lacking) {
    const { name } = definition;
    const entries = await fenced(step, () => linstor.setDefinitionProperties(name, searchForTieBreaker(definition)));
    const errors = errorsOf(entries);
    if (errors.length > 0)
      step.report(`LINSTOR reported errors about the tie breaker of ${name}: ${answerText(errors)}`);
  }
  if (lacking.length > 0) step.report(`asked LINSTOR for the tie breakers of ${counted(lacking.length, 'resource')}`);
}
