import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { VM_TYPE } from '../../engine/state/state';
import { mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';

const { blocker } = findingsAbout('proxmox');

/** After any update of a VM, even of a tag, the provider reads each of its disks. */
export function updatedVmFindings(changes: ResourceChange[], { hosts, storages }: ProxmoxSite): Finding[] {
  return changes.flatMap(({ type, ops, node, before }) => {
    const host = hosts.find(({ name, online }) => online && name === before?.['nodeName'])?.name;
    if (type !== VM_TYPE || !ops.includes('update') || node === undefined || host === undefined) return [];
    const used = new Set(
      mappingsInList(before?.['disks']).flatMap(
        ({ datastoreId }) => (typeof datastoreId === 'string' && datastoreId) || [],
      ),
    );
    return [...used]
      .filter((storage) => !storages.some((one) => one.name === storage && one.host === host && one.available))
      .map((storage) =>
        blocker('vm-storage-unavailable', {
          node,
          object: `storage ${storage} on ${host}`,
          message: `The VM of ${node} cannot be changed, because its storage ${storage} is not available on ${host}.`,
          next: person(
            `Correct that storage in Proxmox. If it was disabled or removed, this shows how: ${proxOps('status')}`,
          ),
        }),
      );
  });
}
