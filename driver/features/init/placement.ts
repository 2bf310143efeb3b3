import type { LiveHost } from '@prox-ops/operations/clients/proxmox/details';
import { zfsCacheOn } from '@prox-ops/operations/clients/proxmox/hostMemory';
import { reservesDisks } from '@prox-ops/operations/clients/proxmox/inventory';
import { counted } from '@prox-ops/operations/runtime/words';
import { controlPlanesPerHost, CORES_PER_THREAD, hostReserve } from '../../../config/values/capacity';
import { Blocked } from '../../run/exit';

/** The number of nodes of a cluster. */
export interface NodeCounts {
  controlPlanes: number;
  workers: number;
}

/** Where each node runs, and its hardware. Memory in MiB, disks in GiB. */
export interface Placement {
  controlPlanes: string[];
  workers: string[];
  controlPlaneCores: number;
  workerCores: number;
  workerMemory: number;
  disk: number;
}

/** Hosts, and the name of the storage for the disks of their nodes. */
interface Hosts {
  hosts: LiveHost[];
  disks: string;
}

/** What a host has for nodes, and the nodes that it has got. */
interface Room extends NodeCounts {
  host: LiveHost;
  memory: number;
  /** One object for all hosts if they share the storage. */
  pool: { free: number; nodes: number };
}

type Hardware = Omit<Placement, keyof NodeCounts>;

const GIB = 1024;
/** What Talos recommends for a control plane. */
export const CONTROL_PLANE_MEMORY = 4 * GIB;
/** The smallest nodes that `init` proposes. */
const USEFUL: Hardware = { controlPlaneCores: 2, workerCores: 2, workerMemory: 4 * GIB, disk: 20 };
/** The smallest nodes for a size that the user asks for: cores and disk are the minimum of Talos. */
const LEAST: Hardware = { ...USEFUL, workerCores: 1, disk: 10 };
/** What is left on the hosts goes to the nodes, in this order. */
const GROWTH: [part: keyof Hardware, step: number, most: number][] = [
  ['workerCores', 1, 4],
  ['controlPlaneCores', 1, 4],
  ['workerCores', 1, 8],
  ['workerMemory', GIB, 16 * GIB],
  ['disk', 1, 100],
];
/** Part of the free memory and space that nodes may get: QEMU needs more than the guest, and usage varies. */
const USABLE = 0.9;
/** GiB for a host's templates of both release slots, on storage that allocates a whole disk at once. */
const THICK_TEMPLATES = 20;
const ONE_NODE: NodeCounts = { controlPlanes: 1, workers: 0 };

/**
 * The largest useful cluster that fits: three control planes, so that each node can be replaced while the cluster runs,
 * and one worker per host. @throws CommandError if not even one node fits.
 */
export function proposeSize(site: Hosts): NodeCounts {
  const candidates = [
    { controlPlanes: 3, workers: Math.max(2, site.hosts.length) },
    { controlPlanes: 3, workers: 2 },
    { controlPlanes: 1, workers: 2 },
    { controlPlanes: 1, workers: 1 },
  ];
  const fitting = candidates.find((size) => tryToPlace(site, size, USEFUL));
  if (fitting) return fitting;
  if (tryToPlace(site, ONE_NODE, LEAST)) return ONE_NODE;
  throw noRoom(site, ONE_NODE, 'stop or delete guests that you do not need');
}

/** Spreads the nodes over the hosts. @throws CommandError if they do not fit. */
export function placeNodes(site: Hosts, size: NodeCounts): Placement {
  const placement = tryToPlace(site, size, USEFUL) ?? tryToPlace(site, size, LEAST);
  if (placement) return placement;
  const { controlPlanes, workers } = proposeSize(site);
  throw noRoom(site, size, `choose a smaller cluster: --control-planes ${controlPlanes} --workers ${workers} fits`);
}

export function hasRoomForNode(host: LiveHost, disks: string): boolean {
  return tryToPlace({ hosts: [host], disks }, ONE_NODE, LEAST) !== undefined;
}

function tryToPlace(site: Hosts, size: NodeCounts, least: Hardware): Placement | undefined {
  const rooms = roomsOf(site);
  const most = controlPlanesPerHost(size.controlPlanes, rooms.length);
  const controlPlanes = spread(rooms, 'controlPlanes', size.controlPlanes, least);
  const workers = spread(rooms, 'workers', size.workers, least);
  if (!controlPlanes || !workers || rooms.some((room) => room.controlPlanes > most)) return undefined;
  // Workers are equal, so that each can take over the pods of another one. Without any, theirs is a size for later.
  const hardware = { ...least };
  for (const [part, step, limit] of GROWTH.filter(([name]) => size.workers > 0 || !name.startsWith('worker')))
    while (hardware[part] < limit && rooms.every((room) => fits(room, { ...hardware, [part]: hardware[part] + step })))
      hardware[part] += step;
  return { controlPlanes, workers, ...hardware };
}

function roomsOf({ hosts, disks }: Hosts): Room[] {
  let common: Room['pool'] | undefined;
  return hosts.map((host) => {
    const storage = host.storages.find(({ name }) => name === disks);
    const own = { free: Math.floor((storage?.free ?? 0) * USABLE), nodes: 0 };
    const pool = storage?.shared ? (common ??= own) : own;
    if (storage && reservesDisks(storage)) pool.free = Math.max(0, pool.free - THICK_TEMPLATES);
    const memory = Math.max(0, Math.min(host.free * USABLE, host.memory - hostReserve(host.memory)));
    return { host, memory, pool, controlPlanes: 0, workers: 0 };
  });
}

function fits(room: Room, hardware: Hardware): boolean {
  const { host, pool, controlPlanes, workers } = room;
  const { controlPlaneCores, workerCores, disk } = hardware;
  return (
    memoryLeft(room, hardware) >= 0 &&
    pool.nodes * disk <= pool.free &&
    controlPlanes * controlPlaneCores + workers * workerCores <= host.cores * CORES_PER_THREAD &&
    // Proxmox does not start a VM with more cores than its host.
    (controlPlanes === 0 || controlPlaneCores <= host.cores) &&
    (workers === 0 || workerCores <= host.cores)
  );
}

function memoryLeft({ memory, controlPlanes, workers }: Room, { workerMemory }: Hardware): number {
  return memory - controlPlanes * CONTROL_PLANE_MEMORY - workers * workerMemory;
}

/** Adds each node to the host with the fewest of its role, then to the one with the most memory. */
function spread(rooms: Room[], role: keyof NodeCounts, count: number, hardware: Hardware): string[] | undefined {
  const takesOne = (room: Room): boolean =>
    fits({ ...room, [role]: room[role] + 1, pool: { ...room.pool, nodes: room.pool.nodes + 1 } }, hardware);
  const chosen: string[] = [];
  while (chosen.length < count) {
    const [best] = rooms
      .filter(takesOne)
      .sort((one, other) => one[role] - other[role] || memoryLeft(other, hardware) - memoryLeft(one, hardware));
    if (!best) return undefined;
    chosen.push(best.host.name);
    best[role] += 1;
    best.pool.nodes += 1;
  }
  return chosen;
}

const ZFS_CACHE =
  '\nOn a host with both ZFS and Ceph, the cache of ZFS (ARC) counts as used memory. To make it smaller, set zfs_arc_max there.';

function countsZfsCache({ storages }: LiveHost): boolean {
  return zfsCacheOn(storages.map(({ kind }) => kind)) === 'unknown';
}

function noRoom(site: Hosts, { controlPlanes, workers }: NodeCounts, remedy: string): Blocked {
  const amounts = (memory: number, cores: number, disk: number): string =>
    `${Math.floor(memory / GIB)} GiB of memory, ${cores} virtual cores and ${disk} GiB of ${site.disks}`;
  const needed = amounts(
    controlPlanes * CONTROL_PLANE_MEMORY + workers * LEAST.workerMemory,
    controlPlanes * LEAST.controlPlaneCores + workers * LEAST.workerCores,
    (controlPlanes + workers) * LEAST.disk,
  );
  const found = roomsOf(site).map(
    ({ host, memory, pool }) => `  ${host.name}: ${amounts(memory, host.cores * CORES_PER_THREAD, pool.free)}\n`,
  );
  const nodes = `${counted(controlPlanes, 'control plane')} and ${counted(workers, 'worker')}`;
  return new Blocked(
    `The hosts have no room for ${nodes}, which need ${needed}, with the control planes spread evenly. ` +
      `They have:\n${found.join('')}To fix it, ${remedy}.${site.hosts.some(countsZfsCache) ? ZFS_CACHE : ''}`,
  );
}
