/** How much a host can take. `init` proposes within these limits, and the policies enforce them. */

/** Virtual cores per CPU thread of a host. */
export const CORES_PER_THREAD = 2;

/** MiB that a host keeps for itself (Proxmox, ZFS, Ceph): an eighth of its memory, from 2 to 8 GiB. */
export function hostReserve(memory: number): number {
  return Math.min(8192, Math.max(2048, Math.floor(memory / 8)));
}

/** Control planes on one host fail together, so they are spread evenly. */
export function controlPlanesPerHost(controlPlanes: number, hosts: number): number {
  return Math.ceil(controlPlanes / Math.max(hosts, 1));
}
