import { homeInventory } from '../inventory/home.js';
import type { Inventory } from '../world/inventory.js';
import type { LabNetwork } from '../world/network.js';

export interface RealRelease {
  /** Has its module in go/. */
  talos: string;
  kubernetes: string;
  /** The minor release of etcd that this Talos starts. */
  etcd: '3.6' | '3.7';
}

/** The releases that real machines can run, oldest first. */
export const RELEASES = [
  { talos: 'v1.13.0', kubernetes: 'v1.33.4', etcd: '3.6' },
  { talos: 'v1.14.1', kubernetes: 'v1.33.4', etcd: '3.7' },
  { talos: 'v1.15.0', kubernetes: 'v1.34.3', etcd: '3.7' },
] as const satisfies RealRelease[];

/** Has the main document of older clusters. */
export const OLDEST: RealRelease = RELEASES[0];
/** What a lab runs by default, and so the gate. */
export const NEWEST: RealRelease = RELEASES[2];
/** Where a test of an upgrade starts. */
export const PREVIOUS: RealRelease = RELEASES[1];

/** What a lab compiles: this release of Talos and the later ones. */
export function releasesFrom(talos = NEWEST.talos): RealRelease[] {
  return RELEASES.slice(RELEASES.findIndex((release) => release.talos === talos));
}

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
