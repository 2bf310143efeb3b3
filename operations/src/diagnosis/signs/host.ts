import { sumBy } from 'es-toolkit/math/sumBy';
import { isHostOnline, isStorageFull, type ProxmoxSite, type SiteGuest } from '../../clients/proxmox/inventory.js';
import { hasSucceeded, type Reader, readTaskRows } from '../../clients/proxmox/reads.js';
import { guestOf, type Member, type NodeFacts } from '../facts.js';
import type { Ask, RawSign } from './sign.js';
import { gib } from '../../runtime/sizes.js';

/* What Proxmox reports about the VM of a node, and about its host. */

const MOST_TASKS = 30;
/** Milliseconds for which a failed task counts. */
const TASK_COUNTS_FOR = 24 * 3_600_000;
/** These fail whenever a console is closed. */
const CONSOLES = /^(vnc|spice|term)proxy$/;
/** The part of its memory below which a host counts as short of it. */
const SHORT_OF_MEMORY = 0.05;

export async function readHostSigns(
  proxmox: Reader,
  site: ProxmoxSite | undefined,
  member: Member,
  { ask, now }: { ask: Ask; now: number },
): Promise<RawSign[]> {
  const guest = site && guestOf({ proxmox: { value: site } }, member);
  const host = guest?.host ?? member.vm?.host;
  if (!site || !member.vm || host === undefined || !isHostOnline(site, host)) return [];
  const { vmId } = member.vm;
  const tasks = (await ask(() => readTaskRows(proxmox, { host, vmId }, MOST_TASKS))) ?? [];
  // A task that has succeeded since shows that the earlier failure is over.
  const failed = [...Map.groupBy(tasks, ({ type }) => type).values()]
    .flatMap(([newest]) => (newest?.status && !hasSucceeded(newest) && !CONSOLES.test(newest.type) ? newest : []))
    .map(({ type, status, starttime, endtime = starttime }): RawSign => {
      const text = `The task ${type} of VM ${vmId} has failed: ${status}`;
      return { source: 'Proxmox', rank: 'outside', at: 1000 * endtime, text };
    })
    .filter(({ at = now }) => now - at <= TASK_COUNTS_FOR);
  const storage = site.storages.find((one) => one.host === host && one.name === member.nextStorage);
  const states = [
    guest && lackOfMemory(site, guest),
    storage && isStorageFull(storage) && `The storage ${storage.name} of ${host} is full.`,
    guest?.lock === 'backup' && `A backup of VM ${vmId} is running.`,
  ];
  return [
    ...states.flatMap((text): RawSign[] => (text ? [{ source: 'Proxmox', rank: 'outside', text }] : [])),
    ...failed,
  ];
}

/** One sign for all options, so that they hide no other sign. */
export function changedOptionSigns(node: NodeFacts | undefined): RawSign[] {
  if (!node?.changedOptions) return [];
  const values = node.changedOptions.map(
    ({ difference: { setting, found = 'none', wanted = 'none' } }) => `${setting} is ${found} instead of ${wanted}`,
  );
  const text = `VM ${node.member.vm?.vmId} was changed manually: ${values.join('; ')}.`;
  const undo = node.changedOptions.find(({ ways }) => ways.undo.host !== undefined)?.ways.undo;
  const note = node.changedOptions.length === 1 ? undo?.text.split('\n')[0] : undefined;
  return [{ source: 'Proxmox', rank: 'outside', text, note }];
}

/** For a node whose VM does not run. */
export function powerSigns(site: ProxmoxSite | undefined, member: Member): RawSign[] {
  const guest = site && guestOf({ proxmox: { value: site } }, member);
  return guest ? [{ source: 'Proxmox', rank: 'state', text: `VM ${guest.vmid} is stopped.` }] : [];
}

function lackOfMemory({ hosts, guests }: ProxmoxSite, guest: SiteGuest): string | undefined {
  const { memory, memoryUsed } = hosts.find(({ name }) => name === guest.host) ?? {};
  if (memory === undefined || memoryUsed === undefined) return undefined;
  const free = Math.max(0, memory - memoryUsed);
  const left = `${gib(free)} free of ${gib(memory)}`;
  if (!guest.running)
    return guest.memory > free
      ? `VM ${guest.vmid} needs ${gib(guest.memory)} of memory, and its host ${guest.host} has ${left}.`
      : undefined;
  const promised = sumBy(guests, (one) => (one.host === guest.host && one.running ? one.memory : 0));
  return free < SHORT_OF_MEMORY * memory || promised > memory
    ? `The guests of ${guest.host} may use ${gib(promised)} of memory, and that host has ${left}.`
    : undefined;
}
