import { hasAbandonedLock, isBeingCreated } from '../clients/proxmox/creationTasks.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { sizeIn, tagsIn } from '../clients/proxmox/options.js';
import { guestPath, readConfig, readStorages, type GuestConfig } from '../clients/proxmox/reads.js';
import type { Api } from '../dataDisk/holder.js';
import { ownershipTagsIn, withOwnershipTag } from '../clients/proxmox/ownershipTag.js';
import { AWAITS_DISK } from '../deletion/check.js';
import { isPlaceholder } from '../deletion/identity.js';
import { requireDeletable } from '../deletion/refusal.js';
import { onHost } from '../runtime/findings/ways.js';
import { GIB } from '../runtime/sizes.js';

export { AWAITS_DISK };

/**
 * A full clone takes long, and cannot be made early under the id that the old VM still has. So the template is copied
 * into a VM with another id, which never runs. The node's next VM takes that disk: see ownSystemDisk.ts.
 */

/** The next VM of a node. */
export interface VmAwaitingDisk {
  name: string;
  vmId: number;
  host: string;
  templateVmId: number;
  /** Its system disk. The size is in GiB. */
  disk: { interface: string; size: number; storage: string };
}

/** Far from the ids that people choose, and from those of the holders of data disks. */
const FIRST_ID = 900_000_000;

export function copyId(vmId: number): number {
  return FIRST_ID + vmId;
}

/** It identifies the copy, because the clone itself writes it. */
function descriptionFor(vmId: number): string {
  return `Keeps the next system disk of VM ${vmId} while prox-ops replaces that VM. It has no data.`;
}

/**
 * The copy must not take the space of running VMs, or of the next VM. Asking for a whole system disk also covers one that
 * grows, on a storage that reserves its space.
 */
export async function hasRoomForCopy(api: Api, { host, templateVmId, disk }: VmAwaitingDisk): Promise<boolean> {
  const { avail = 0 } = (await readStorages(api, host)).find(({ storage }) => storage === disk.storage) ?? {};
  if (avail < disk.size * GIB) return false;
  const template = await readConfig(api, { host, vmId: templateVmId });
  return avail >= (disk.size + (sizeIn(template[disk.interface]) ?? Infinity)) * GIB;
}

/** Replaces an earlier copy, which may be of another release. @throws Error, also if another guest has the id. */
export async function makeCopy(api: Api, { name, vmId, host, templateVmId }: VmAwaitingDisk): Promise<ProxmoxRow> {
  const source = await readConfig(api, { host, vmId: templateVmId });
  const owner = ownershipTagsIn(tagsIn(source.tags))[0]?.owner;
  await removeCopy(api, vmId, await machines(api), owner);
  const copy = { vmid: copyId(vmId), node: host, type: 'qemu' };
  const order = { newid: String(copy.vmid), full: '1', name: `${name}-next-disk`, description: descriptionFor(vmId) };
  const template = guestPath({ host, vmId: templateVmId });
  await api.untilUnlocked(template);
  await api.task(host, 'POST', `${template}/clone?${new URLSearchParams(order).toString()}`);
  // Proxmox can restrict tags. That must show now, and not when the old VM is gone.
  const tags = withOwnershipTag([AWAITS_DISK], owner, copy.vmid).join(';');
  await api.call('PUT', `${guestPath(copy)}/config?tags=${encodeURIComponent(tags)}`);
  return copy;
}

/** The copy for a VM, if there is one, once no backup locks it. */
export async function awaitCopy(api: Api, vmId: number): Promise<ProxmoxRow | undefined> {
  const row = (await machines(api)).find(({ vmid }) => vmid === copyId(vmId));
  if (row) await api.untilUnlocked(guestPath(row));
  return row && isCopy(await readConfig(api, row), vmId) ? row : undefined;
}

/**
 * Does not wait for a lock: one that a crashed host has left would hold up every command.
 * @param rows all VMs. @returns the id of the VM that was deleted, if there was one.
 */
export async function removeCopy(
  api: Api,
  vmId: number,
  rows: ProxmoxRow[],
  owner?: string,
): Promise<number | undefined> {
  const row = rows.find(({ vmid }) => vmid === copyId(vmId));
  if (!row) return undefined;
  const config = await readConfig(api, row);
  // A clone gets its description only after its first disk.
  const isInterrupted = isPlaceholder(config);
  if (!isInterrupted && !isCopy(config, vmId)) return undefined;
  if (await hasAbandonedLock(api, row, config))
    throw new Error(
      `VM ${row.vmid} has the lock of a clone that was interrupted. ${onHost('unlock it', row.node, ['qm', 'unlock', row.vmid]).text}`,
    );
  if (config.lock === 'clone' || (isInterrupted && (await isBeingCreated(api, row))))
    throw new Error(`VM ${row.vmid} on ${row.node} is still being cloned.`);
  // Its description shows what it is, also without an ownership tag.
  const consent = { holds: 'nothing', unmarked: true } as const;
  if (!(await requireDeletable({ kind: 'disk copy', vmId: row.vmid }, { api, owner }, consent))) return undefined;
  await api.task(row.node, 'DELETE', guestPath(row));
  return row.vmid;
}

function isCopy({ description }: GuestConfig, vmId: number): boolean {
  return description?.trim() === descriptionFor(vmId);
}
