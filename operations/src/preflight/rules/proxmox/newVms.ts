import { sum } from 'es-toolkit/math/sum';
import { type ProxmoxSite, reservesDisks, type SiteStorage } from '../../../clients/proxmox/inventory.js';
import { diskHolderName } from '../../../clients/diskSlots.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import { isUnbuilt } from '../../../runtime/contract/nodeChange.js';
import { type NodeChange, wantedVmOf, wantedDisksOf, type WantedVm } from '../../request.js';
import { GIB, MIB, gib } from '../../../runtime/sizes.js';

const { blocker, warning } = findingsAbout('proxmox');

/** Whether the VMs of all new nodes fit together. */
export function newVmFindings(site: ProxmoxSite, changes: NodeChange[]): Finding[] {
  const added = changes.filter(isUnbuilt);
  // Each host lists a shared storage.
  const storages = new Map(
    site.storages.filter(({ available }) => available).map((one) => [`${one.shared || one.host} ${one.name}`, one]),
  );
  return [
    ...site.hosts.flatMap((host) => memoryOfAll(host, added)),
    ...[...storages.values()].flatMap((storage) => disksOfAll(site, storage, added)),
  ];
}

/** Only a warning: used memory includes caches, and a VM takes its memory only when it uses it. */
function memoryOfAll({ name: host, memory, memoryUsed }: ProxmoxSite['hosts'][number], added: NodeChange[]): Finding[] {
  if (memory === undefined || memoryUsed === undefined) return [];
  const nodes = added.filter((node) => node.host === host);
  const [sizes, free] = [nodes.map((node) => (wantedVmOf(node)?.hardware.memory ?? 0) * MIB), memory - memoryUsed];
  if (nodes.length < 2 || sum(sizes) <= free || sizes.every((size) => size > free)) return [];
  return [
    warning('memory-scarce-for-all', {
      object: `memory of host ${host}`,
      message: `${host} may run out of memory and stop a VM, because ${namesOf(nodes)} need ${gib(sum(sizes))} together, and it has ${gib(free)} free of ${gib(memory)}.`,
      next: person('Stop or move another VM, or give the nodes less memory in the stack file.'),
    }),
  ];
}

function disksOfAll(site: ProxmoxSite, storage: SiteStorage, added: NodeChange[]): Finding[] {
  const { name, host, shared, free } = storage;
  const sizesOf = (node: NodeChange): number[] =>
    newDisks(site, node).flatMap((disk) => (disk.storage === name ? disk.size * GIB : []));
  const nodes = added.filter((node) => (shared || node.host === host) && sizesOf(node).length > 0);
  const [first] = nodes;
  const needed = sum(nodes.flatMap(sizesOf));
  if (!first || free === undefined || needed <= free) return [];
  // Other storages may be thin, but Talos writes more than a gibibyte before it is Ready.
  const isCertain = reservesDisks(storage) || free < GIB;
  return [
    (isCertain ? blocker : warning)('no-space-for-new-disks', {
      node: first.name,
      object: `storage ${name} on ${first.host}`,
      message: `The disks of ${namesOf(nodes)} ${isCertain ? 'do' : 'may'} not fit on the storage ${name} of ${first.host}. They need up to ${gib(needed)}, and ${gib(Math.max(0, free))} are free.`,
      next: person('Free some space, or set smaller disks, proxmox.storage or proxmox.dataStorage in the stack file.'),
    }),
  ];
}

/** A node finds the data disks of its earlier VMs again. */
export function newDisks({ guests }: ProxmoxSite, change: NodeChange): WantedVm['hardware']['disks'] {
  const [node, dataSlots] = [change.name, wantedVmOf(change)?.dataSlots ?? [1]];
  return wantedDisksOf(change).filter((_, index) => {
    const slot = dataSlots[index - 1];
    return slot === undefined || !guests.some(({ name }) => name === diskHolderName({ node, slot }));
  });
}

function namesOf(nodes: NodeChange[]): string {
  return named(nodes.map(({ name }) => name));
}
