import { homeInventory } from '../inventory/home.js';
import type { Inventory } from '../world/inventory.js';
import type { LabNetwork } from '../world/network.js';

/** The releases that real machines can run, oldest first. Each Talos release has its module in go/. */
export const RELEASES = [
  { talos: 'v1.12.6', kubernetes: 'v1.33.4' },
  { talos: 'v1.13.0', kubernetes: 'v1.34.3' },
] as const;

/** The lab's own address on the machines' network, which exists only in the lab's network namespace. */
export const GATEWAY = '192.168.77.1';
export const PREFIX = 24;
export const PORTS = { dns: 53, registry: 5000, results: 5001 } as const;

/** The small hosts of `homeInventory`, on the machines' network. */
export function realInventory(network: LabNetwork): Inventory {
  const { hosts, storages } = homeInventory(network);
  return {
    hosts: hosts.map((host, index) => ({ ...host, address: `192.168.77.${11 + index}` })),
    uplink: { bridge: 'vmbr0', prefix: PREFIX, gateway: GATEWAY, nameservers: [GATEWAY] },
    storages,
  };
}
