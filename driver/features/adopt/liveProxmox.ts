import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { optionParts, uuidIn } from '@prox-ops/operations/clients/proxmox/options';

export interface LiveHost {
  name: string;
  /** MiB. */
  memory: number;
  cores: number;
  bridges: string[];
  storages: { name: string; kind?: string; content: string[] }[];
  /** Names of PCI mappings with a device on this host. */
  pci: string[];
}

export interface LiveVm {
  vmId: number;
  name: string;
  host: string;
  template: boolean;
  pool?: string | undefined;
  /** The options of the VM's configuration. */
  config: Record<string, string>;
  /** SMBIOS UUID, lower case. */
  uuid: string;
}

export interface LiveProxmox {
  hosts: LiveHost[];
  vms: LiveVm[];
  /** Their ids. */
  containers?: number[];
  /** Hosts that are not online. Their VMs are not known. */
  offline: string[];
}

interface HostRow {
  node: string;
  status?: string;
  maxmem?: number;
  maxcpu?: number;
}

/** Reads all hosts and VMs. Changes nothing. @throws ProxmoxError. */
export async function readProxmox(client: ProxmoxClient): Promise<LiveProxmox> {
  const rows = await client.get<HostRow[]>('/nodes');
  const online = rows.filter(({ status }) => status === 'online').sort((a, b) => a.node.localeCompare(b.node));
  const mappings = await client.get<{ id: string; map: string[] }[]>('/cluster/mapping/pci');
  const vms = await client.get<ProxmoxRow[]>('/cluster/resources?type=vm');
  const reachable = vms.filter(({ type, node }) => type === 'qemu' && online.some((host) => host.node === node));
  return {
    hosts: await Promise.all(online.map((row) => readHost(client, row, mappings))),
    vms: (await Promise.all(reachable.map((row) => readVm(client, row)))).sort((a, b) => a.vmId - b.vmId),
    containers: vms.filter(({ type }) => type === 'lxc').map(({ vmid }) => vmid),
    offline: rows.filter(({ status }) => status !== 'online').map(({ node }) => node),
  };
}

async function readHost(
  client: ProxmoxClient,
  { node, maxmem = 0, maxcpu = 0 }: HostRow,
  mappings: { id: string; map: string[] }[],
): Promise<LiveHost> {
  const [bridges, storages] = await Promise.all([
    client.get<{ iface: string }[]>(`/nodes/${node}/network?type=any_bridge`),
    client.get<{ storage: string; type: string; content?: string }[]>(`/nodes/${node}/storage?enabled=1`),
  ]);
  const pci = mappings.filter(({ map }) => map.some((entry) => optionParts(entry)['node'] === node));
  return {
    name: node,
    memory: Math.floor(maxmem / 2 ** 20),
    cores: maxcpu,
    bridges: bridges.map(({ iface }) => iface).sort(),
    storages: storages.map(({ storage, type, content = '' }) => ({
      name: storage,
      kind: type,
      content: content.split(','),
    })),
    pci: pci.map(({ id }) => id).sort(),
  };
}

async function readVm(client: ProxmoxClient, { vmid, node, pool }: ProxmoxRow & { pool?: string }): Promise<LiveVm> {
  const raw = await client.get<Record<string, unknown>>(`/nodes/${node}/qemu/${vmid}/config`);
  const config = Object.fromEntries(Object.entries(raw).map(([key, value]) => [key, String(value)]));
  const template = config['template'] === '1';
  return {
    vmId: vmid,
    name: config['name'] ?? '',
    host: node,
    template,
    ...(pool !== undefined && { pool }),
    config,
    uuid: uuidIn(config['smbios1']) ?? '',
  };
}
