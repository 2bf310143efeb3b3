import { valueOf } from '../../../runtime/read.js';
import { changesSettings, isVmGone } from '../../../runtime/contract/nodeChange.js';
import type { NodeChange } from '../../request.js';
import type { ClusterSnapshot } from '../../snapshot.js';

/**
 * A run begins with the unfinished nodes, wherever the plan has them: up to their first change of release.
 * @param withOldVm nodes that only return to service first, unless that VM is gone.
 */
export function inOrderOfRun(
  changes: NodeChange[],
  unfinished: string[],
  withOldVm: string[],
  { proxmox }: ClusterSnapshot,
): NodeChange[] {
  const keepsTurn = ({ name, vmId, vm }: NodeChange): boolean =>
    withOldVm.includes(name) &&
    !isVmGone({ vm }) &&
    valueOf(proxmox)?.guests.some(({ vmid }) => vmid === vmId) === true;
  const first = [...new Set(unfinished)].flatMap((node) => {
    const own = changes.filter((change) => change.name === node && !keepsTurn(change));
    return own.slice(0, own.findIndex((change) => !changesSettings(change)) + 1);
  });
  return [...first, ...changes.filter((change) => !first.includes(change))];
}
