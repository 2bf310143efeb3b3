import { sumBy } from 'es-toolkit/math/sumBy';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { named } from '../runtime/words.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { command, person } from '../runtime/findings/ways.js';
import { valueOf } from '../runtime/read.js';
import { guestOf } from './facts.js';
import type { Case } from './nodeCase.js';
import { gib } from '../runtime/sizes.js';

/**
 * The hosts that lack the memory to start those of these VMs that are stopped, each with a sentence. Proxmox starts them anyway,
 * and the host's kernel ends a VM once they use their memory.
 */
export function hostsShortOfMemory({ hosts, guests }: ProxmoxSite, vmIds: readonly number[]): Map<string, string> {
  const short = hosts.flatMap(({ name: host, memory, memoryUsed }): [string, string][] => {
    const stopped = guests.filter((guest) => guest.host === host && !guest.running && vmIds.includes(guest.vmid));
    if (stopped.length === 0 || memory === undefined || memoryUsed === undefined) return [];
    const [needed, free] = [sumBy(stopped, (guest) => guest.memory), Math.max(0, memory - memoryUsed)];
    if (needed <= free) return [];
    const who = `${named(stopped.map(({ name }) => name))} ${stopped.length === 1 ? 'needs' : 'need'}`;
    const text = `${host} may run out of memory and stop a VM, because ${who} ${gib(needed)}, and it has ${gib(free)} free of ${gib(memory)}.`;
    return [[host, text]];
  });
  return new Map(short);
}

/** The lack of memory may be what has stopped the VM. A script that starts it again would only repeat that. */
export function wayToStart({ facts, found, node }: Case): WayOut {
  const what = found.filter(({ kind }) => kind === 'vm stopped').length > 1 ? 'the stopped nodes' : 'it';
  const [site, host] = [valueOf(facts.proxmox), guestOf(facts, node.member)?.host ?? ''];
  const vmIds = facts.nodes.flatMap(({ member }) => member.vm?.vmId ?? []);
  const shortage = site && hostsShortOfMemory(site, vmIds).get(host);
  if (shortage === undefined) return command(`start ${what}`, 'start');
  return person(`${shortage} Stop or move another VM of ${host}, and then start ${what}: ${proxOps('start')}`);
}
