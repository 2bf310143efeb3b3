import { uuidIn } from './options.js';
import { type GuestConfig, readConfig, type Reader } from './reads.js';
import type { Inventory, SiteGuest, SiteHost, SiteStorage } from './inventory.js';
import { MIB, GIB } from '../../runtime/sizes.js';

/** An inventory in the units of the stack file, with the configuration of each VM. `init` and `adopt` write from it. */
export interface SiteDetails {
  /** Hosts that are online, sorted by name. */
  hosts: LiveHost[];
  /** The VMs of these hosts, sorted by id. */
  vms: LiveVm[];
  containerIds: number[];
  /** Hosts that are not online. Their VMs are not known. */
  offline: string[];
}

export interface LiveHost {
  name: string;
  /** MiB. */
  memory: number;
  /** MiB that no guest and no other program uses. */
  free: number;
  cores: number;
  bridges: string[];
  storages: LiveStorage[];
  /** Names of PCI mappings with a device on this host. */
  pci: string[];
}

export interface LiveStorage extends Pick<SiteStorage, 'name' | 'kind' | 'shared' | 'content' | 'sparse'> {
  /** GiB; 0 if the inventory does not have it. */
  free: number;
}

export interface LiveVm extends Pick<SiteGuest, 'name' | 'host' | 'template'> {
  vmId: number;
  pool?: string | undefined;
  config: GuestConfig;
  /** SMBIOS UUID, lower case. */
  uuid: string;
}

/** Sends one request for each VM of an online host. @throws ProxmoxError. */
export async function readDetails(api: Reader, inventory: Inventory): Promise<SiteDetails> {
  const { hosts, guests } = inventory;
  const online = hosts.filter((host) => host.online).sort((a, b) => a.name.localeCompare(b.name));
  const vms = guests.filter(({ container, host }) => !container && online.some(({ name }) => name === host));
  return {
    hosts: online.map((host) => hostOf(host, inventory)),
    vms: await Promise.all(vms.sort((a, b) => a.vmid - b.vmid).map((vm) => readVm(api, vm))),
    containerIds: guests.filter(({ container }) => container).map(({ vmid }) => vmid),
    offline: hosts.filter((host) => !host.online).map(({ name }) => name),
  };
}

function hostOf(host: SiteHost, { storages, mappings }: Inventory): LiveHost {
  const { name, memory = 0, memoryUsed = 0, cores = 0, bridges = [] } = host;
  return {
    name,
    memory: Math.floor(memory / MIB),
    free: Math.floor((memory - memoryUsed) / MIB),
    cores,
    bridges,
    storages: storages
      .filter((one) => one.host === name)
      .map((one) => ({ ...one, free: Math.floor((one.free ?? 0) / GIB) })),
    pci: [...(mappings ?? [])].flatMap(([id, hosts]) => (hosts.includes(name) ? [id] : [])).sort(),
  };
}

async function readVm(api: Reader, { vmid: vmId, host, pool }: SiteGuest): Promise<LiveVm> {
  const config = await readConfig(api, { host, vmId });
  const { name = '', template, smbios1 } = config;
  return { vmId, name, host, template: Number(template) === 1, pool, config, uuid: uuidIn(smbios1) ?? '' };
}
