import { idProblem } from '../../../clients/proxmox/ids.js';
import type { ProxmoxSite } from '../../../clients/proxmox/inventory.js';
import { cpuTypeProblem } from '../../../vmOptions/cpuTypes.js';
import { holderId } from '../../../dataDisk/holder.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { capitalized } from '../../../runtime/words.js';
import { type NodeChange, wantedVmOf, wantedDisksOf, type WantedVm } from '../../request.js';
import { diskHolderName } from '../../../clients/diskSlots.js';
import { nextVmIdOf } from '../../../runtime/contract/nodeChange.js';

const { blocker } = findingsAbout('proxmox');

/** Whether Proxmox would create the next VMs of these changes, and their holders. */
export function creatableFindings(site: ProxmoxSite, changes: NodeChange[]): Finding[] {
  return changes.flatMap((change) => [
    ...creationProblems(site, { ...wantedVmOf(change), name: change.name, vmId: nextVmIdOf(change) }),
    ...holderProblems(site, change),
  ]);
}

/** Settings with which a deleted VM could never be created or booted again, not even by a rollback. */
export function creationProblems(
  site: ProxmoxSite,
  { name: node, vmId, cpuType }: Pick<NodeChange, 'name' | 'vmId'> & Pick<WantedVm, 'cpuType'>,
): Finding[] {
  const cpu = cpuTypeProblem(cpuType ?? '');
  const message = `${node} would not boot on a new VM, because Talos does not run on the CPU type ${cpuType}.`;
  const next = person('Set proxmox.cpuType in the stack file, for example to host or x86-64-v2-AES.');
  return [
    ...refusedId(site, vmId, node),
    ...(cpu ? [blocker('cpu-type-unsupported', { node, object: 'CPU type', ...cpu, message, next })] : []),
  ];
}

/** A new data disk needs a further VM, which owns it. */
function holderProblems(site: ProxmoxSite, change: NodeChange): Finding[] {
  const [node, vmId] = [change.name, nextVmIdOf(change)];
  return (wantedVmOf(change)?.dataSlots ?? (wantedDisksOf(change).length > 1 ? [1] : []))
    .filter((slot) => !site.guests.some(({ name }) => name === diskHolderName({ node, slot })))
    .flatMap((slot) => refusedId(site, holderId(vmId, slot), node));
}

export function refusedId({ idRules }: ProxmoxSite, vmId: number, node?: string): Finding[] {
  const problem = idProblem(idRules, vmId);
  if (!problem) return [];
  const why = idRules?.unique
    ? 'allows each VM id only once'
    : `allows only ids from ${idRules?.lower} to ${(idRules?.upper ?? 0) - 1}`;
  const message = `Proxmox would refuse to create ${node === undefined ? 'the templates' : `a VM for ${node}`}, because the datacenter option next-id ${why}.`;
  return [
    blocker('vm-id-refused', {
      ...(node !== undefined && { node }),
      object: `VM id ${vmId}`,
      message,
      next: person(capitalized(problem.remedy)),
    }),
  ];
}
