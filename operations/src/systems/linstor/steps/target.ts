import { answerText, type Linstor } from '../client/client.js';
import type { LinstorNode, LinstorProperties } from '../client/types.js';
import type { Step } from '../../../step/step.js';
import { TARGET } from '../rules.js';
import { fenced } from '../../../lease/rolloutLease.js';
import { errorsOf } from './guard.js';

/** Marks the value as ours, even when the lease is gone. */
const MARK = 'Aux/prox-ops.io/leaving';

/**
 * Keeps new replicas off a node that is being evacuated. The flag EVACUATE does that only until the Piraeus operator
 * clears it; then another worker's evacuation could use this node. An existing value stays.
 */
export async function closeToReplicas(step: Step, linstor: Linstor, node: LinstorNode): Promise<void> {
  if (node.props?.[TARGET] !== undefined) return;
  await change(step, linstor, { override_props: { [TARGET]: 'False', [MARK]: 'true' } });
}

/** Allows new replicas again, if `closeToReplicas` had stopped them. */
export async function openToReplicas(step: Step, linstor: Linstor, node: LinstorNode | undefined): Promise<void> {
  if (node?.props?.[MARK] === undefined) return;
  await change(step, linstor, { delete_props: [TARGET, MARK] });
}

/** LINSTOR makes the change even when it answers with an error about one satellite, so errors are only reported. */
async function change(step: Step, linstor: Linstor, properties: LinstorProperties): Promise<void> {
  const errors = errorsOf(await fenced(step, () => linstor.setProperties(step.node.name, properties)));
  if (errors.length > 0) step.report(`LINSTOR reported errors when ${TARGET} was changed: ${answerText(errors)}`);
}
