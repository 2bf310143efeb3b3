import type { DataLocation, VolumeCopies } from './backend.js';
import { isOnDataDisk, type KeptPlaces } from './dataDisk.js';

/* Nodes are VMs, and fail together with their host. So copies and etcd members are counted by host. */

/** Where a node's VM runs. */
export interface NodeHost {
  host: string;
  /** Its disks that are on a shared storage, and so outlive the host. `data` means all of its data disks. */
  sharedDisks?: readonly ('system' | 'data')[];
}

/** By node. A node without an entry is a separate machine. */
export type NodeHosts = ReadonlyMap<string, NodeHost>;

/** The name of what takes the node with it when it dies. It is a host's name only for a node that has an entry. */
export function failureDomain(hosts: NodeHosts, node: string): string {
  return hosts.get(node)?.host ?? `the machine ${node}`;
}

/** The fewest failure domains whose loss takes `count` of these things. @param domains that of each thing. */
export function fewestDomains(domains: readonly string[], count = domains.length): string[] {
  const size = (domain: string): number => domains.filter((other) => other === domain).length;
  const lost: string[] = [];
  let left = count;
  for (const domain of [...new Set(domains)].sort((a, b) => size(b) - size(a))) {
    if (left <= 0) break;
    lost.push(domain);
    left -= size(domain);
  }
  return lost;
}

/** The fewest hosts whose loss leaves etcd without a majority. */
export function hostsOfQuorum(voters: readonly string[], hosts: NodeHosts): string[] {
  const domains = voters.map((node) => failureDomain(hosts, node));
  return fewestDomains(domains, Math.ceil(voters.length / 2));
}

/** The places of a node that are on its data disks. */
export type DataDiskPlaces = (node: string) => KeptPlaces;

export function nodesWithCopies({ copies }: VolumeCopies): string[] {
  return [...new Set(copies.map(({ node }) => node))];
}

/** The failure domain of each node's copy. A copy on a shared storage has a separate one. */
export function domainsOfCopies(volume: VolumeCopies, hosts: NodeHosts, places: DataDiskPlaces): string[] {
  const isShared = (node: string, place: DataLocation): boolean => {
    const { sharedDisks = [] } = hosts.get(node) ?? {};
    if (place === 'unknown') return sharedDisks.includes('system') && sharedDisks.includes('data');
    return sharedDisks.includes(isOnDataDisk(place, places(node)) ? 'data' : 'system');
  };
  return nodesWithCopies(volume).map((node) =>
    volume.copies.some((copy) => copy.node === node && isShared(node, copy.place))
      ? `the shared disk of ${node}`
      : failureDomain(hosts, node),
  );
}

/** Whether data of the volume is lost if this host dies. */
export function isLostWith(host: string, volume: VolumeCopies, hosts: NodeHosts, places: DataDiskPlaces): boolean {
  const domains = domainsOfCopies(volume, hosts, places);
  const here = domains.filter((domain) => domain === host).length;
  return here > 0 && here >= Math.min(volume.copiesPerPiece ?? Infinity, domains.length);
}

/** Those of the candidates that share no host with one of the holders. */
export function apartFrom(holders: readonly string[], candidates: readonly string[], hosts: NodeHosts): string[] {
  const taken = holders.map((node) => failureDomain(hosts, node));
  return candidates.filter((node) => !taken.includes(failureDomain(hosts, node)));
}
