import type { Inventory } from '../world/inventory.js';
import type { LabNetwork } from '../world/network.js';
import { productionInventory } from './production.js';

const GIB = 2 ** 30;

/** Memory and the thin pool in GiB, as Proxmox reports them for 32 and 16 GB, and for SSDs of 1 TB, 512 and 256 GB. */
const MINI_PCS = [
  { cores: 8, memory: 31.25, pool: 794 },
  { cores: 4, memory: 15.5, pool: 348 },
  { cores: 4, memory: 15.25, pool: 141 },
];

/** Up to three unequal mini PCs with the storages of Proxmox' installer, in place of the production hosts. */
export function homeInventory(network: LabNetwork, count: number = MINI_PCS.length): Inventory {
  const production = productionInventory(network);
  return {
    ...production,
    hosts: production.hosts.slice(0, count).flatMap((host, index) => {
      const pc = MINI_PCS[index];
      if (!pc) return [];
      const capacities = { local: 64 * GIB, 'local-lvm': pc.pool * GIB };
      return { ...host, cores: pc.cores, memory: pc.memory * GIB, pci: [], capacities };
    }),
    storages: production.storages.filter(({ shared }) => !shared),
  };
}
