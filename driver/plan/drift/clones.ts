import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import { hasAddress, liveOptions, plannedOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { changeBy, type ManualChange } from './manualChange';
import type { Readers, RecordedNode, Sides } from './sides';
import { onHost } from '@prox-ops/operations/runtime/findings/ways';
import { ownershipTagsIn } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { isRecordedAsSafe } from '@prox-ops/operations/dataDisk/custody';

/*
 * A clone of a node's VM, and a backup that was restored with another id, have the node's address and certificates. They
 * also keep "Start at boot".
 */

/** The copies of a node's VM that run in its network, or will with their host. @throws ProxmoxError. */
export async function readClones(readers: Readers, { node, vm = {} }: RecordedNode): Promise<ProxmoxRow[]> {
  const { proxmox, rows = [], cluster, ownIds } = readers;
  const own = plannedOptions(vm);
  const hasItsOwnershipTag = ({ tags }: ProxmoxRow): boolean =>
    ownershipTagsIn(tagsIn(tags)).some(({ vmId }) => vmId === node.vmId);
  // Its tags or its name may have been edited.
  const isAlike = (row: ProxmoxRow): boolean =>
    ['prox-ops', cluster, node.role].every((tag) => tagsIn(row.tags).includes(tag)) ||
    hasItsOwnershipTag(row) ||
    row.name?.replace(/^Copy-of-VM-/, '') === (node.vmName ?? node.name);
  const tagged = rows.filter(({ vmid, template }) => template !== 1 && !ownIds.includes(vmid)).filter(isAlike);
  const clones = tagged.map(async (row) => {
    const options = liveOptions(await readConfig(proxmox.writer, row), row.vmid);
    const starts = row.status === 'running' || options['onboot']?.[''] === '1';
    // With DHCP, no option has the address. The copy gets another one, and still joins as the node.
    const isCopy = hasAddress(options, node.address) || (!hasAddress(own, node.address) && hasItsOwnershipTag(row));
    return starts && isCopy && isInNetworkOf(own, options) ? [row] : [];
  });
  return (await Promise.all(clones)).flat();
}

/** People test a backup on another bridge, or with its link down. */
function isInNetworkOf({ net0: own }: VmOptions, { net0: other }: VmOptions): boolean {
  return other !== undefined && ['bridge', 'tag', 'link_down'].every((part) => other[part] === own?.[part]);
}

export function manualClones({ recorded, live: { row, clones = [] } }: Sides): ManualChange[] {
  const { name: node, address } = recorded.node;
  const identity = hasAddress(plannedOptions(recorded.vm ?? {}), address) ? `address ${address}` : 'identity';
  return clones.map(({ vmid, name = 'no name', node: host, status }) => {
    const about = { node, of: 'vm', setting: `clone ${vmid}` } as const;
    const clone = `VM ${vmid} (${name}) is a copy of ${node}`;
    const stayOff = ['qm', 'set', vmid, '--onboot', 0];
    if (status !== 'running')
      return changeBy('clone', about, `${clone}, and would take its ${identity} when ${host} boots.`, {
        undo: onHost('keep the copy off', host, stayOff),
      });
    if (row === null && name === node) {
      const message = `VM ${vmid} runs as ${node}, but the state has VM ${recorded.node.vmId}, which does not exist.`;
      // Otherwise its next VM gets the disk that it had before the restore.
      const takeDisk = isRecordedAsSafe(recorded.node)
        ? `\nTo give ${node} the data disk of that backup, first run: ${proxOps(`restore-disk ${node} --from ${vmid}`)}`
        : '';
      const text = `If prox-ops has created VM ${vmid}, this state is too old: see ${LOST_STATE}\nIf you have restored that VM from a backup, shut it down, and run: ${proxOps('status')}${takeDisk}`;
      return changeBy('clone-start', about, message, { undo: { text } });
    }
    // At a shutdown, Talos would drain the real node, which has the same name.
    return changeBy('clone-start', about, `${clone}, and runs with its ${identity}, so ${node} is not changed.`, {
      undo: onHost('stop the copy and keep its disks', host, stayOff, ['qm', 'stop', vmid]),
    });
  });
}
