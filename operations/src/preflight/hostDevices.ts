import type { ProxmoxSite } from '../clients/proxmoxSite.js';
import { findingsAbout, type Finding } from './finding.js';
import type { NodeChange } from './request.js';

const { blocker } = findingsAbout('proxmox');

export type VmDevices = Pick<NodeChange, 'name' | 'host' | 'pci' | 'usb' | 'directories' | 'pool' | 'mtus'>;

/** Mappings, pools and MTUs without which Proxmox does not create or start the new VM. */
export function missingDevices(site: ProxmoxSite, vm: VmDevices): Finding[] {
  return [
    ...missingMappings('PCI', site.mappings, vm.pci, vm),
    ...missingMappings('USB', site.usbMappings, vm.usb ?? [], vm),
    ...missingMappings('directory', site.directoryMappings, vm.directories ?? [], vm),
    ...missingPool(site, vm),
    ...smallBridges(site, vm),
  ];
}

function missingMappings(kind: string, mappings: ProxmoxSite['mappings'], wanted: string[], vm: VmDevices): Finding[] {
  if (!mappings) return [];
  return wanted
    .filter((name) => !mappings.get(name)?.includes(vm.host ?? ''))
    .map((name) =>
      blocker({
        node: vm.name,
        object: `${kind} mapping ${name}`,
        expected: `a device on ${vm.host}`,
        found: mappings.has(name) ? `devices only on ${mappings.get(name)?.join(', ')}` : 'no such mapping',
        remedy: 'create the mapping first (Datacenter, Resource Mappings), or the new VM cannot start',
      }),
    );
}

function missingPool({ pools }: ProxmoxSite, { name: node, pool }: VmDevices): Finding[] {
  if (pool === undefined || !pools || pools.includes(pool)) return [];
  return [
    blocker({
      node,
      object: `pool ${pool}`,
      expected: 'a pool that exists and that the API token may see',
      found: pools.length === 0 ? 'none' : `only ${pools.join(', ')}`,
      remedy: `on a Proxmox host: pveum pool add ${pool}`,
    }),
  ];
}

function smallBridges({ hosts }: ProxmoxSite, { name: node, host, mtus = [] }: VmDevices): Finding[] {
  const known = hosts.find(({ name }) => name === host)?.mtus ?? {};
  return mtus
    .filter(({ bridge, mtu }) => mtu > (known[bridge] ?? Infinity))
    .map(({ bridge, mtu }) =>
      blocker({
        node,
        object: `bridge ${bridge} on ${host}`,
        expected: `an MTU of at least ${mtu}, or the new VM cannot start`,
        found: String(known[bridge]),
        remedy: 'set the MTU of the bridge in Proxmox (System, Network), or a smaller one in the stack file',
      }),
    );
}
