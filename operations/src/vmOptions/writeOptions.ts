import { machines } from '../clients/proxmox/guests.js';
import { optionParts, tagsIn } from '../clients/proxmox/options.js';
import { guestPath, readConfig, readGuestStatus, readPending } from '../clients/proxmox/reads.js';
import type { Api } from '../dataDisk/holder.js';
import { AWAITS_DISK } from '../deletion/check.js';
import type { NodeTarget } from '../runtime/contract/contract.js';

/**
 * Gives a new VM the options that the provider does not write to a clone. Call before its machine is configured. Most options
 * count only from a start on, so a VM that runs is restarted. Safe to repeat after each request.
 * @param isUnconfigured waits for the machine. One that has its configuration may serve, and is left alone.
 */
export async function writeOptions(
  api: Api,
  { name, vmId, uuid }: Pick<NodeTarget, 'name' | 'vmId' | 'uuid'>,
  options: Record<string, string | number>,
  isUnconfigured: () => Promise<boolean>,
): Promise<void> {
  const vm = (await machines(api)).find(({ vmid }) => vmid === vmId);
  if (!vm) throw new Error(`${name} was not configured, because Proxmox does not list VM ${vmId}.`);
  const path = guestPath(vm);
  await api.untilUnlocked(path);
  const config = await readConfig(api, vm);
  if (optionParts(config['smbios1'])['uuid']?.toLowerCase() !== uuid)
    throw new Error(`${name} was not configured, because VM ${vmId} does not have its UUID, ${uuid}.`);
  const wanted = Object.entries(options).map(([option, value]): [string, string] => [option, String(value)]);
  const missing = wanted.filter(([option, value]) => String(config[option]) !== value);
  const isPending = async (): Promise<boolean> => (await readPending(api, vm)).some(({ key }) => key in options);
  const isRunning = (await readGuestStatus(api, vm)) !== 'stopped';
  if (isRunning && missing.length === 0 && !(await isPending())) return;
  if (isRunning && !(await isUnconfigured())) return;
  if (missing.length > 0) await api.call('PUT', `${path}/config?${new URLSearchParams(missing).toString()}`);
  if (isRunning) {
    if (!(await isPending())) return;
    await api.task(vm.node, 'POST', `${path}/status/stop`);
  }
  // Such a VM is started when it has its own system disk.
  if (!tagsIn(config.tags).includes(AWAITS_DISK)) await api.task(vm.node, 'POST', `${path}/status/start`);
}
