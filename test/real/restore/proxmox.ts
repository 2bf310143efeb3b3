import { machines } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';

/*
 * Runs in the lab's network. Deletes every VM of Proxmox with its disks. With NODE and ID, it first creates what a restore of
 * that node's backup leaves: a stopped VM with that id, the node's name and tags, and a copy of the data disk.
 */
const { PROXMOX_VE_ENDPOINT = '', PROXMOX_VE_API_TOKEN = '' } = process.env;
const api = new ProxmoxWriter(PROXMOX_VE_ENDPOINT.replace(/\/$/, ''), PROXMOX_VE_API_TOKEN, realClock);

async function loseEverything(restored?: string, id = ''): Promise<void> {
  // In this order, a node's VM is deleted before the owner of its data disk.
  for (const { node, vmid } of (await machines(api)).sort((one, other) => one.vmid - other.vmid)) {
    const vm = `/nodes/${node}/qemu/${vmid}`;
    const {
      name = '',
      tags = '',
      scsi1 = '',
      template,
    } = await api.call<Record<string, string>>('GET', `${vm}/config`);
    if (!template) await api.task(node, 'POST', `${vm}/status/stop`);
    if (name === restored && !scsi1.includes('backup=0')) {
      const copy = `${scsi1.split(':')[0]}:0,import-from=${scsi1.split(',')[0]},serial=data`;
      const options = new URLSearchParams({ vmid: id, name, tags, scsi1: copy });
      await api.task(node, 'POST', `/nodes/${node}/qemu?${options.toString()}`);
    }
    await api.call('PUT', `${vm}/config?protection=0`);
    await api.task(node, 'DELETE', vm);
  }
}

void loseEverything(...process.argv.slice(2));
