import { machines } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';

/*
 * Runs in the lab's network. `stop NODE...` cuts the power of these VMs. `restore NODE...` backs them up and restores them, so
 * that Proxmox shows a restore. The lab's archive has no files of a real machine.
 */
const { PROXMOX_VE_ENDPOINT = '', PROXMOX_VE_API_TOKEN = '' } = process.env;
const api = new ProxmoxWriter(PROXMOX_VE_ENDPOINT.replace(/\/$/, ''), PROXMOX_VE_API_TOKEN, realClock);

async function restore(host: string, vmid: number): Promise<void> {
  await api.task(host, 'POST', `/nodes/${host}/vzdump?vmid=${vmid}&storage=local`);
  const files = await api.call<{ volid: string }[]>('GET', `/nodes/${host}/storage/local/content`);
  const archive = files.find(({ volid }) => volid.includes(`vzdump-qemu-${vmid}-`))!.volid;
  await api.task(host, 'POST', `/nodes/${host}/qemu?vmid=${vmid}&force=1&archive=${encodeURIComponent(archive)}`);
}

async function act([verb, ...names]: string[]): Promise<void> {
  for (const { node, vmid, name = '' } of await machines(api)) {
    if (!names.includes(name)) continue;
    await api.task(node, 'POST', `/nodes/${node}/qemu/${vmid}/status/stop`);
    if (verb === 'restore') await restore(node, vmid);
  }
}

void act(process.argv.slice(2));
