import { outwaitVmLock } from '../clients/proxmox/locks.js';
import type { Step } from '../step/step.js';
import { vmOfStep } from './plannedVm.js';

/**
 * Waits until no backup or other task of Proxmox locks the node's VM.
 * @returns whether it had to wait. Then earlier checks may be outdated. @throws Refusal after the limit.
 */
export function waitForVmLock(step: Step): Promise<boolean> {
  const { node, ctx, report } = step;
  if (node.metal) return Promise.resolve(false);
  return outwaitVmLock({ vm: () => vmOfStep(step) }, node.vmId, { clock: ctx.clock, signal: ctx.signal, report });
}
