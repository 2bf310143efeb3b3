import { optionParts } from '../clients/proxmox/options.js';
import { guestPath, readConfig } from '../clients/proxmox/reads.js';
import type { ProxmoxWriter } from '../clients/proxmox/writer.js';
import type { GuardedVm } from './vmGuard.js';
import { DEFAULT_AIO } from '../clients/diskSlots.js';

/**
 * Call right before a disk of a running VM grows. The provider takes a missing `aio` for a change that needs a restart, and then
 * refuses to resize any disk. VMs that it has not created lack that option. Writing the default changes nothing for the machine.
 */
export async function spellOutAio(api: ProxmoxWriter, before: GuardedVm, after: GuardedVm): Promise<void> {
  const grows = before.disks.some(({ interface: slot, size }) =>
    after.disks.some((next) => next.interface === slot && next.size > size),
  );
  if (!grows) return;
  const config = await readConfig(api, before);
  const drives = before.disks.flatMap(({ interface: slot }): [string, string][] => {
    const drive = config[slot];
    return typeof drive !== 'string' || 'aio' in optionParts(drive) ? [] : [[slot, `${drive},aio=${DEFAULT_AIO}`]];
  });
  if (drives.length > 0) await api.call('PUT', `${guestPath(before)}/config?${new URLSearchParams(drives).toString()}`);
}
