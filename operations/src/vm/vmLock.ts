import { outwaitVmLock } from '../clients/proxmox/locks.js';
import type { Step } from '../step/step.js';

/**
 * Waits until no backup or other task of Proxmox locks the node's VM.
 * @returns whether it had to wait. Then earlier checks may be outdated. @throws PreconditionFailed after the limit.
 */
export function waitForVmLock({ session, node, ctx, report }: Step): Promise<boolean> {
  if (node.metal) return Promise.resolve(false);
  return outwaitVmLock(session.proxmox, node.vmId, { clock: ctx.clock, signal: ctx.signal, report });
}
