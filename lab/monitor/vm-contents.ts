import type { Consent } from './consent.js';
import type { DeletedVm } from './deletions.js';

/**
 * I9 for what only Proxmox knows: the snapshots and the data disks that went with the VM of a node. It does not matter who
 * has made the VM, or whether Kubernetes lists a volume on that disk.
 * @returns a sentence for each one that the operator has not named.
 */
export function unnamedContents(node: string, { snapshots = [], disks = [] }: DeletedVm, consent: Consent): string[] {
  const dataDisks = disks.filter(({ copied, slot = '' }) => !copied && !consent.isScratch(slot));
  return [
    ...snapshots
      .filter((name) => !consent.accepts(`vmSnapshot:${node}/${name}`, node))
      .map((name) => `snapshot ${name}`),
    ...dataDisks.map(({ volid }) => `data disk ${volid}`),
  ].map((what) => `the VM of ${node} was deleted with its ${what}`);
}
