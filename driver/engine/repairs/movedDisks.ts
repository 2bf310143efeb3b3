import { isDeepStrictEqual } from 'node:util';
import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { type GuestConfig, readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { type Api, type DiskUser, volumeInHolder } from '@prox-ops/operations/dataDisk/holder';
import { onError } from '@prox-ops/operations/runtime/errors';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { mapping, type Mapping, valueAt } from '../../../config/reading/values';
import { nodeOfResource } from '../../run/urn';
import { editedOutputs, plain, type StateEntry } from '../state/deployment';
import { DATA_DISK_TYPE, NODE_READY_TYPE, VM_TYPE } from '../state/state';
import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import { NO_VM, readCustody, recordedCustody } from '@prox-ops/operations/dataDisk/custody';
import { diskFate } from '@prox-ops/operations/dataDisk/fate';

const UNANSWERED = onError([ProxmoxError, Refusal], () => undefined);

/**
 * Records the name that each data disk has in Proxmox, or gets from its holder. A new VM attaches the disk by the name in the
 * state, and another name for a VM that exists would replace it. @returns whether one of the resources was changed.
 */
export async function followMovedDisks(
  resources: StateEntry[],
  { proxmox: { writer: api }, vms }: { proxmox: { writer: Api }; vms: ProxmoxRow[] },
  report: (what: string) => void,
): Promise<boolean> {
  let hasChanged = false;
  for (const entry of resources.filter(({ type }) => type === DATA_DISK_TYPE)) {
    const { order, volume: known = '' } = plain(entry.outputs ?? {}) as { order: DiskUser; volume?: string };
    if (known === '') continue;
    const own = resources.filter(({ urn, parent }) => nodeOfResource(urn, parent) === order.node);
    const [vm, ready] = [VM_TYPE, NODE_READY_TYPE].map((wanted) => own.find(({ type }) => type === wanted));
    // The disk's resource is not updated when its node gets another VM id.
    const user = { ...order, vmId: Number(vm?.inputs?.['vmId'] ?? order.vmId) };
    // Without an answer, the state stays as it is. The check before the deletion of a VM asks again.
    const config = await configOfOwnVm(api, vms, user, valueAt(vm?.inputs, ['name'])).catch(UNANSWERED);
    const custody = config && (await readCustody(api, user, { rows: vms, config }));
    // Proxmox shows two disks for one that is stranded.
    if (!custody || diskFate(custody.is, 'replace') !== 'follows') continue;
    const volume =
      custody.is === 'ownedByVm'
        ? await volumeInHolder(api, user, custody.attached, custody.holder).catch(UNANSWERED)
        : custody.held;
    if (volume === undefined) continue;
    const isHeld = recordedCustody(mapping(ready?.inputs?.['node'])) === 'held';
    const moved = (properties: unknown): Mapping => withVolume(mapping(plain(properties)), keyOf(order), volume);
    // `pulumi refresh` may have read a name that the disk had for a while.
    const isRead =
      isHeld &&
      vm?.inputs?.['nodeName'] === order.host &&
      !isDeepStrictEqual(moved(vm.outputs)['disks'], plain(vm.outputs?.['disks']));
    if (volume === known && !isRead) continue;
    entry.outputs = { ...entry.outputs, volume };
    if (vm?.inputs) vm.inputs = { ...vm.inputs, ...moved(vm.inputs) };
    if (vm?.outputs) vm.outputs = editedOutputs({ ...vm.outputs, ...moved(vm.outputs) });
    for (const side of [ready?.inputs, ready?.outputs])
      if (side?.['hardware']) side['hardware'] = { ...mapping(plain(side['hardware'])), ...moved(side['hardware']) };
    report(`the data disk of ${order.node} was moved or restored: the state has it as ${volume}`);
    hasChanged = true;
  }
  return hasChanged;
}

/** Another machine may have the id of a VM that was deleted. */
async function configOfOwnVm(api: Api, vms: ProxmoxRow[], user: DiskUser, name: unknown): Promise<GuestConfig> {
  const row = vms.find(({ vmid, node }) => vmid === user.vmId && node === user.host);
  const config = row && (await readConfig(api, row));
  return config && looksLikeOurs({ kind: 'node', vmId: user.vmId, name: String(name) }, config) ? config : NO_VM;
}

function withVolume({ disks }: Mapping, slot: string, volume: string): Mapping {
  if (!Array.isArray(disks)) return {};
  const [datastoreId, pathInDatastore] = volume.split(/:(.*)/);
  const isIt = (disk: Mapping): boolean => disk['interface'] === slot && Boolean(disk['pathInDatastore']);
  const moved = (disk: unknown): unknown =>
    isIt(mapping(disk)) ? { ...mapping(disk), datastoreId, pathInDatastore } : disk;
  return { disks: disks.map(moved) };
}
