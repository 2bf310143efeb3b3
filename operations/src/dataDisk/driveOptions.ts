import type { ProxmoxRow } from '../clients/proxmox/guests.js';
import { keyOf } from '../clients/diskSlots.js';
import { readConfig } from '../clients/proxmox/reads.js';
import type { Api, DiskUser } from './holder.js';

/*
 * A disk loses its serial number and options when Proxmox gives it to its holder. If the VM then stays, it needs them again.
 * They are in the holder's notes, because the rollout lease cannot be read while the only control plane is off.
 */

const NOTE = /\s*^Its options in the VM generation (\S+): (\S*)$/m;

/** The holder's notes with the options that the disk has in the node's VM now. Call before the disk is reassigned. */
export async function notesWithOptions(api: Api, user: DiskUser, holder: ProxmoxRow): Promise<string> {
  const [vm, { description = '' }] = await Promise.all([readConfig(api, user), readConfig(api, holder)]);
  const [, ...options] = String(vm[keyOf(user)]).split(',');
  const note = `Its options in the VM generation ${String(vm['vmgenid'])}: ${options.join(',')}`;
  return `${description.replace(NOTE, '').trim()}\n\n${note}`.trim();
}

/** The volume with the options that it had in this VM. Undefined if they are those of an earlier VM, or not known. */
export async function formerDrive(
  api: Api,
  user: DiskUser,
  holder: ProxmoxRow,
  volume: string,
): Promise<string | undefined> {
  const [vm, { description = '' }] = await Promise.all([readConfig(api, user), readConfig(api, holder)]);
  const [, generation, options] = NOTE.exec(description) ?? [];
  return generation === String(vm['vmgenid']) ? [volume, options].filter(Boolean).join(',') : undefined;
}
