import { canStore } from '@prox-ops/operations/clients/proxmox/inventory';
import type { LiveHost, LiveStorage } from '@prox-ops/operations/clients/proxmox/details';
import { Blocked } from '../../run/exit';
import { hasRoomForNode } from './placement';

/** The storages for disks and images, and the hosts that can have nodes with them. */
export interface Storages {
  disks: string;
  images: string;
  hosts: LiveHost[];
}

/** etcd waits for each write, and loses its leader when a file server is slow. */
const FILE_SERVERS = ['nfs', 'cifs', 'glusterfs', 'cephfs'];

/**
 * Prefers local disks and Ceph to a file server, then the storage that most hosts can use, then that with the most space.
 * @param wanted storage for disks; the best one if absent.
 * @throws CommandError if there is none.
 */
export function chooseStorages(hosts: LiveHost[], wanted?: string): Storages {
  const all = [...new Map(hosts.flatMap(({ storages }) => storages).map((one) => [one.name, one])).values()];
  const disks = all.filter((one) => canStore(one, 'images') && (wanted === undefined || one.name === wanted));
  // Each host downloads its images. On a shared storage, one host would delete those of another.
  const images = all.filter((one) => canStore(one, 'import') && (hosts.length === 1 || !one.shared));
  if (disks.length === 0) throw noStorage(hosts, 'disks of VMs', 'images', wanted);
  const [best] = disks
    .flatMap((disk) => images.map((image) => pairOf(hosts, disk, image)))
    .filter(({ storages }) => storages.hosts.length > 0)
    .sort((one, other) => other.rank.map((value, index) => value - (one.rank[index] ?? 0)).find(Boolean) ?? 0);
  if (best) return best.storages;
  throw noStorage(hosts, 'images to import, which the hosts do not share', 'import', undefined);
}

/** `rank`: higher is better, and the first difference decides. */
function pairOf(hosts: LiveHost[], disks: LiveStorage, images: LiveStorage): { storages: Storages; rank: number[] } {
  const on = (host: LiveHost, { name }: LiveStorage): LiveStorage | undefined =>
    host.storages.find((one) => one.name === name);
  const able = hosts.filter((host) => on(host, disks) && on(host, images));
  const roomy = able.filter((host) => hasRoomForNode(host, disks.name));
  // If all hosts are full, the placement reports what they lack.
  const chosen = roomy.length > 0 ? roomy : able;
  const free = Math.min(...chosen.map((host) => on(host, disks)?.free ?? 0));
  const rank = [
    roomy.length > 0,
    !FILE_SERVERS.includes(disks.kind),
    roomy.length,
    free,
    images.name === 'local',
    !images.shared,
  ];
  return { storages: { disks: disks.name, images: images.name, hosts: chosen }, rank: rank.map(Number) };
}

function noStorage(hosts: LiveHost[], purpose: string, content: string, wanted: string | undefined): Blocked {
  const able = hosts.flatMap(({ storages }) => storages.filter(({ shared }) => content !== 'import' || !shared));
  const all = new Map(able.map((one) => [one.name, one.content]));
  const found = [...all].map(([name, kinds]) => `${name} (${kinds.join(', ')})`).join(', ') || 'no storage';
  const [name, kinds] = [...all].find(([, own]) => own.includes(content === 'import' ? 'iso' : 'rootdir')) ?? [];
  const remedy =
    name === undefined
      ? 'Add one in Proxmox: Datacenter > Storage.'
      : `Run on a Proxmox host: pvesm set ${name} --content ${[...(kinds ?? []), content].join(',')}`;
  const lack = wanted === undefined ? 'Proxmox has no storage' : `Proxmox has no storage ${wanted}`;
  return new Blocked(`${lack} for ${purpose} (content type '${content}'). It has ${found}. ${remedy}`);
}
