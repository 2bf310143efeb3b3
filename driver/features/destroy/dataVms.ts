import { ownerByTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { diskOfHolder } from '@prox-ops/operations/dataDisk/holder';

/** The VMs that own the data disks of this cluster. Another cluster may have the same name, so the ownership tag decides. */
export function dataVmsIn(rows: ProxmoxRow[], cluster: string, owner: string | undefined): ProxmoxRow[] {
  return rows
    .filter(({ vmid, tags }) => diskOfHolder(tagsIn(tags), cluster) && ownerByTag(tagsIn(tags), owner, vmid) === 'ours')
    .toSorted((one, other) => one.vmid - other.vmid);
}

/** Empty if there is none. */
export function dataVmLines(vms: ProxmoxRow[]): string[] {
  if (vms.length === 0) return [];
  return [
    'These VMs were kept, because they own the data disks. To delete one with its data for good, run:',
    ...vms.map(
      ({ vmid, name = '', node }) => `  ${name}, on ${node}: qm set ${vmid} --protection 0 && qm destroy ${vmid}`,
    ),
  ];
}
