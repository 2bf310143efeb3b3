import { idProblem } from '../clients/proxmox/ids.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { cpuTypeProblem } from '../vmOptions/cpuTypes.js';
import { holderId } from '../dataDisk/holder.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';
import type { NodeChange } from './request.js';
import { holderName } from '../clients/diskSlots.js';

const { blocker } = findingsAbout('proxmox');

/** Settings with which a deleted VM could never be created or booted again, not even by a rollback. */
export function creationProblems(
  site: ProxmoxSite,
  { name: node, vmId, cpuType }: Pick<NodeChange, 'name' | 'vmId' | 'cpuType'>,
): Finding[] {
  const cpu = cpuTypeProblem(cpuType ?? '');
  const remedy = 'set proxmox.cpuType in the stack file';
  return [...refusedId(site, vmId, node), ...(cpu ? [blocker({ node, object: 'CPU type', ...cpu, remedy })] : [])];
}

/** A new data disk needs a further VM, which owns it. */
export function holderProblems(site: ProxmoxSite, { name: node, vmId, hardware, dataSlots }: NodeChange): Finding[] {
  return (dataSlots ?? (hardware.disks.length > 1 ? [1] : []))
    .filter((slot) => !site.guests.some(({ name }) => name === holderName({ node, slot })))
    .flatMap((slot) => refusedId(site, holderId(vmId, slot), node));
}

export function refusedId({ idRules }: ProxmoxSite, vmId: number, node?: string): Finding[] {
  const problem = idProblem(idRules, vmId);
  return problem ? [blocker({ ...(node !== undefined && { node }), object: `VM id ${vmId}`, ...problem })] : [];
}
