/* eslint-disable prox-ops/floors -- a part of index.ts, which alone imports it */
import type { LifecycleInputs, LifecycleStep } from '../runtime/contract/contract.js';
import { lifecycleProvider } from '../lifecycle/providers.js';
import { leave as leaveStep } from '../lifecycle/steps.js';

/**
 * The provider code in states of format 1 deletes a resource with `leave(step, inputs)`. Such a call must do all that the
 * current provider does: without the node's successor, the steps would not keep its data disk.
 */
export const leave: typeof leaveStep = (step: LifecycleStep, inputs, ...run) =>
  '__provider' in inputs && run.length === 0
    ? lifecycleProvider(step).delete('', inputs as unknown as LifecycleInputs)
    : leaveStep(step, inputs, ...run);
