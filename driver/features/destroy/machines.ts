import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { plain, type StateEntry } from '../../engine/deployment';
import { VM_TYPE } from '../../engine/state';
import { messageOf } from '../../run/exit';

/** A VM or template of the state, compared with Proxmox. */
export interface Machine {
  urn: string;
  vmId: number;
  name: string;
  /** The host in the state. */
  host: string;
  template: boolean;
  /** It has a data disk that is deleted with it, because it owns the disk. */
  losesData: boolean;
  /**
   * ours: will be deleted. gone: no longer exists. foreign: another machine has its id. moved: ours, but on another
   * host. unknown: its host does not answer.
   */
  found: 'ours' | 'gone' | 'foreign' | 'moved' | 'unknown';
  /** Why, for the user. */
  evidence: string;
}

interface Inputs {
  vmId?: number;
  name?: string;
  nodeName?: string;
  template?: boolean;
  smbios?: { uuid?: string };
  disks?: { pathInDatastore?: string }[];
}

type Proxmox = Pick<ProxmoxClient, 'vm' | 'isIdFree'>;
type Site = Pick<ProxmoxSite, 'guests' | 'hosts'>;

/** Compares every VM of a state with Proxmox, by id, name and SMBIOS UUID. Reads only. */
export async function machinesOf(resources: StateEntry[], proxmox: Proxmox, site: Site): Promise<Machine[]> {
  // The engine has already deleted VMs with a pending replacement.
  const vms = resources.filter(({ type, pendingReplacement }) => type === VM_TYPE && pendingReplacement !== true);
  return Promise.all(vms.map((vm) => machineOf(vm, proxmox, site)));
}

async function machineOf(resource: StateEntry, proxmox: Proxmox, site: Site): Promise<Machine> {
  const inputs = plain(resource.inputs) as Inputs;
  const { vmId = 0, name = '', nodeName: host = '', template = false, smbios, disks } = inputs;
  const [, ...data] = disks ?? [];
  const losesData = data.some(({ pathInDatastore: path = '' }) => path === '' || path.includes(`vm-${vmId}-`));
  const machine = { urn: resource.urn, vmId, name, host, template, losesData };
  const guest = site.guests.find(({ vmid }) => vmid === vmId);
  // For a host that is offline, the cluster's list shows the last known VMs.
  const where = site.hosts.find((known) => known.name === (guest?.host ?? host));
  if (where?.online !== true)
    return { ...machine, found: 'unknown', evidence: `${guest?.host ?? host} does not answer` };
  const uuid = smbios?.uuid?.toLowerCase();
  try {
    // The list has only guests that the token may see, so also ask whether the id is free.
    if (!guest)
      return (await proxmox.isIdFree(vmId))
        ? { ...machine, found: 'gone', evidence: 'its host answers, and the id is free' }
        : { ...machine, found: 'foreign', evidence: 'another guest has the id, and the API token may not read it' };
    const vm = await proxmox.vm(vmId);
    const found = `${vm?.name ?? guest.name} on ${vm?.host ?? guest.host}`;
    // An adopted VM may have no UUID in the state. A clone that was never configured has the planned name, but another
    // UUID, and the state has its error.
    const halfMade = Array.isArray(resource.initErrors) && resource.initErrors.length > 0;
    const ours = template ? guest.template : uuid === undefined || halfMade || vm?.uuid === uuid;
    const same = vm?.name === name && ours;
    const own = uuid === undefined ? name : `${name} with SMBIOS UUID ${uuid}`;
    if (!same) return { ...machine, found: 'foreign', evidence: `it is ${found}, not ${own}` };
    if (vm.host !== host) return { ...machine, found: 'moved', evidence: `it has moved from ${host} to ${vm.host}` };
    return { ...machine, found: 'ours', evidence: 'id, name and SMBIOS UUID match' };
  } catch (error) {
    return { ...machine, found: 'unknown', evidence: messageOf(error) };
  }
}
