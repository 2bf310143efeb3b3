import { outwaitVmLock } from '../clients/proxmox/locks.js';
import { volumeExists } from '../clients/proxmox/volumes.js';
import { eachDisk, keyOf } from '../clients/diskSlots.js';
import { checkHandOver } from '../dataDisk/handOver.js';
import { PreconditionFailed } from '../runtime/errors.js';
import { refuseBlockers } from '../runtime/finding.js';
import { proxOps } from '../runtime/remedy.js';
import type { Step } from '../step/step.js';
import { userOf } from '../storageSteps/dataDisks.js';
import { keepsDataDisk } from '../storageSteps/keptStorage.js';
import { refuseAbsentDevices } from '../preflight/hostDevices.js';
import { hostProblems, hostUnavailable } from '../preflight/proxmox.js';
import { hasTemplate, templateDiskFindings } from '../preflight/template.js';

/**
 * Call before a VM is deleted for a replacement. Asks Proxmox for everything that the next VM names: the plan may be hours
 * old, a direct `pulumi up` has none, and the state only knows what earlier updates have seen.
 * @returns whether it had to wait for a lock on the template. Then the caller's earlier checks may be outdated.
 * @throws PreconditionFailed. @throws ProxmoxError if Proxmox cannot show it.
 */
export async function refuseImpossibleVm(step: Step): Promise<boolean> {
  const { session, ctx, report } = step;
  await refuseAbsentDevices(step);
  if (!ctx.needs || ctx.successor === null) return false;
  const { name, host, vmId } = ctx.successor ?? step.node;
  const { templateVmId, storages, bridges, pool, volumes = {} } = ctx.needs;
  const site = await session.proxmox.site();
  const hardware = { cores: 0, bridges, disks: storages.map((storage) => ({ storage, size: 0 })) };
  const ofHost = [
    hostUnavailable(site, { name, host }),
    hostProblems(site, { name, host, hardware, pci: [], ...(pool !== undefined && { pool }) }),
  ];
  refuseBlockers(ofHost.flat(), { next: 'retry' });
  if (vmId !== step.node.vmId && site.guests.some(({ vmid }) => vmid === vmId))
    throw new PreconditionFailed({
      message: `${name} cannot get a new VM, because another guest has the id ${vmId}.`,
      remedy: `give ${name} another vmId in the stack file`,
    });
  const template = { vmId: templateVmId, host };
  if (!hasTemplate(site, template))
    throw new PreconditionFailed({
      message: `${name} cannot get a new VM, because ${host} has no template ${templateVmId}.`,
      remedy: `to see how to get it back: ${proxOps('status')}`,
    });
  refuseBlockers(await templateDiskFindings(session.proxmox.writer, name, template), { next: 'retry' });
  await refuseOtherVolumes(step, host, volumes);
  // Proxmox clones no locked template. Last, because a backup job may reach the template at any moment.
  const hasWaited = await outwaitVmLock(session.proxmox, templateVmId, {
    clock: ctx.clock,
    signal: ctx.signal,
    report,
  });
  if (hasWaited) await refuseImpossibleVm(step);
  return hasWaited;
}

/** The next VM must name the volumes that will have the node's data, and not earlier copies of them. */
async function refuseOtherVolumes(step: Step, host: string, named: Record<string, string>): Promise<void> {
  const { node, session } = step;
  const kept = keepsDataDisk(step) ? eachDisk(userOf(step)) : [];
  for (const disk of kept) {
    const [next, { volume }] = [named[keyOf(disk)], await checkHandOver(session.proxmox.writer, disk)];
    if (next === undefined || next === volume) continue;
    throw new PreconditionFailed({
      message: `The next VM of ${node.name} would get ${next}, but Proxmox has its data disk as ${volume}.`,
      remedy:
        host === node.host
          ? `to record where the disk is: ${proxOps('roll')}`
          : `keep the node where its disk is, with nodes.${node.name}.host: ${node.host}`,
    });
  }
  for (const [key, volume] of Object.entries(named)) {
    if (kept.some((disk) => keyOf(disk) === key) || (await volumeExists(session.proxmox.writer, host, volume)))
      continue;
    throw new PreconditionFailed({
      message: `${node.name} cannot get a new VM, because its data disk ${volume} does not exist on ${host}.`,
      remedy: `to see what has happened to it: ${proxOps('status')}`,
    });
  }
}
