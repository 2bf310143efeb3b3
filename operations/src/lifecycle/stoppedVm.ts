import { ProxmoxError } from '../clients/proxmox/client.js';
import { takeBack } from '../dataDisk/handOver.js';
import { onError } from '../runtime/errors.js';
import type { Step } from '../step/step.js';
import { userOf } from '../storageSteps/dataDisks.js';
import { powerOn } from '../vm/machinePower.js';
import { plannedVm } from '../vm/plannedVm.js';

/**
 * Starts a VM that was stopped for its deletion and still exists. The update that restores the node configures the machine
 * before any step runs, so no step can do that. Needs no lease, because the API may be off with this VM. Safe to repeat.
 */
export async function startStoppedVm(step: Step): Promise<void> {
  const { node, session, ctx, report } = step;
  const { talos, proxmox } = session;
  // A VM that runs returns to service without Proxmox.
  const isOff = await proxmox.isOff(node.vmId).catch(onError([ProxmoxError], () => false));
  if (!isOff || !(await plannedVm(step))) return;
  // A VM that owned its data disk may have handed it over already.
  if (!node.keepsDataDisk && !node.hasDataDisk)
    return powerOn({ node, talos, proxmox, clock: ctx.clock, report, write: (act) => act() }, proxmox);
  await takeBack(proxmox.writer, userOf(step, node));
  report('VM started');
}
