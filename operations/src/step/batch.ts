import { driverSteps, type LifecycleStep } from '../runtime/contract/table.js';
import { runContext } from '../runtime/contract/runContext.js';
import type { Step } from './step.js';

/**
 * Workers that one run replaces at the same time, because the operator asked for it (`--parallel`): the batch of the
 * step's node. Empty: the node is replaced alone, as a control plane always is. Or the nodes of a drained host.
 */
export function batchOf({ node, ctx, deps }: Step): readonly string[] {
  const batch = ctx.batch ?? runContext(deps.env).update?.batch ?? [];
  if (ctx.host !== undefined) return batch;
  return node.role === 'worker' && batch.length > 1 && batch.includes(node.name) ? batch : [];
}

/** Whether the run itself does this step of a join, after the engine has finished the whole batch. */
export function isDeferredToRun(step: Step, name: LifecycleStep): boolean {
  return runContext(step.deps.env).update?.wholeBatch === true && driverSteps(batchOf(step).length > 0).includes(name);
}
