import { shellWord } from '../../runtime/shellWord.js';
import { isDeepStrictEqual } from 'node:util';
import { omit } from 'es-toolkit/object/omit';
import { guestPath, readPath, type GuestPlace, type Reader } from './reads.js';
import { ProxmoxError } from './request.js';
import type { ProxmoxWriter } from './writer.js';

type Entry = Record<string, string | number>;

/** The firewall of one VM. Proxmox keeps it in a separate file, and deletes the file with the VM. Plain JSON. */
export interface Firewall {
  options: Entry;
  aliases: Entry[];
  ipSets: { set: Entry; members: Entry[] }[];
  /** The first rule that matches a packet decides. */
  rules: Entry[];
}

/** A request below the `firewall` path of a VM. */
type Change = [method: 'PUT' | 'POST', path: string, values: Entry];

const NONE: Firewall = { options: {}, aliases: [], ipSets: [], rules: [] };
const SET_BY_PROXMOX = ['digest', 'pos', 'ipversion'];

/** Undefined if nothing is set. Entries with errors are left out: Proxmox ignores them, and would refuse to create them. */
export async function readFirewall(api: Reader, vm: GuestPlace): Promise<Firewall | undefined> {
  const path = `${guestPath(vm)}/firewall`;
  const settable = (entry: Entry): Entry => omit(entry, SET_BY_PROXMOX);
  const list = async (part: string): Promise<Entry[]> =>
    (await readPath<Entry[]>(api, `${path}/${part}`)).filter((entry) => !('errors' in entry)).map(settable);
  const [options, aliases, sets, rules] = await Promise.all([
    readPath<Entry>(api, `${path}/options`).then(settable),
    list('aliases'),
    list('ipset'),
    list('rules'),
  ]);
  const ipSets = await Promise.all(sets.map(async (set) => ({ set, members: await list(`ipset/${set['name']}`) })));
  const firewall = { options, aliases, ipSets, rules };
  return isDeepStrictEqual(firewall, NONE) ? undefined : firewall;
}

/**
 * Whether a rule names an IP set of SDN. A name without a scope is one unless the VM or the datacenter has such a set. The
 * list of sets has those of SDN only for a token that may read them.
 */
export async function namesSdnSet(api: Reader, vm: GuestPlace, { rules }: Firewall): Promise<boolean> {
  const sets = rules.flatMap(({ source, dest }) => [String(source), String(dest)]).filter((one) => one.startsWith('+'));
  if (sets.some((set) => set.startsWith('+sdn/'))) return true;
  const unscoped = sets.filter((set) => !set.includes('/'));
  if (unscoped.length === 0) return false;
  const known = await readPath<{ name: string; scope: string }[]>(api, `${guestPath(vm)}/firewall/refs?type=ipset`);
  return unscoped.some((set) => !known.some(({ name, scope }) => set === `+${name}` && scope !== 'sdn'));
}

/** Whether a VM has everything that was saved. It may have more. */
export function hasAllOf(saved: Firewall, now: Firewall = NONE): boolean {
  return missingSettings(saved, now).length + missingRules(saved, now).length === 0;
}

/**
 * Adds what the VM lacks. Safe to repeat. It stops at the first refusal, because later entries depend on earlier ones.
 * @returns the commands for all that is left, the first one with the reason.
 */
export async function restoreFirewall(
  api: Pick<ProxmoxWriter, 'call'>,
  vm: GuestPlace,
  saved: Firewall,
): Promise<string[]> {
  const now = (await readFirewall(api, vm)) ?? NONE;
  const [settings, rules] = [missingSettings(saved, now), missingRules(saved, now)];
  const changes = [...settings, ...rules];
  const base = `${guestPath(vm)}/firewall`;
  const left = (from: number, why: string): string[] =>
    changes.slice(from).map((change, index) => `${commandFor(base, change)}${index === 0 ? ` (${why})` : ''}`);
  for (const [index, [method, path, values]] of changes.entries()) {
    if (index === settings.length && !endsWith(saved.rules, now.rules))
      return left(index, 'the VM has other rules by now, so check their order afterwards');
    try {
      await api.call(method, `${base}/${path}?${new URLSearchParams(values as Record<string, string>).toString()}`);
    } catch (error) {
      if (!(error instanceof ProxmoxError) || error.status === undefined) throw error;
      return left(index, error.message.replace(/\?\S*/, ''));
    }
  }
  return [];
}

/** The options come first: with their default policy, the VM is closed until its rules follow. */
function missingSettings(saved: Firewall, now: Firewall): Change[] {
  const absent = (wanted: Entry[], present: Entry[], key: string): Entry[] =>
    wanted.filter((entry) => !present.some((other) => other[key] === entry[key]));
  const hasOptions = Object.entries(saved.options).every(([key, value]) => now.options[key] === value);
  const options: Change[] = hasOptions ? [] : [['PUT', 'options', saved.options]];
  const ipSets = saved.ipSets.flatMap(({ set, members }): Change[] => {
    const present = now.ipSets.find((other) => other.set['name'] === set['name']);
    const added = absent(members, present?.members ?? [], 'cidr');
    return [...posts('ipset', present ? [] : [set]), ...posts(`ipset/${set['name']}`, added)];
  });
  return [...options, ...posts('aliases', absent(saved.aliases, now.aliases, 'name')), ...ipSets];
}

/** Proxmox puts each new rule at the top. So the last rule is added first, and a killed run leaves the end of the list. */
function missingRules({ rules: saved }: Firewall, { rules: now }: Firewall): Change[] {
  const missing = endsWith(saved, now)
    ? saved.slice(0, saved.length - now.length)
    : saved.filter((rule) => !now.some((other) => isDeepStrictEqual(rule, other)));
  return posts('rules', missing.toReversed());
}

function endsWith(rules: Entry[], end: Entry[]): boolean {
  return end.length === 0 || isDeepStrictEqual(rules.slice(-end.length), end);
}

function posts(path: string, entries: Entry[]): Change[] {
  return entries.map((entry) => ['POST', path, entry]);
}

function commandFor(base: string, [method, path, values]: Change): string {
  const flags = Object.entries(values).map(([key, value]) => `--${key} ${shellWord(String(value))}`);
  return `pvesh ${method === 'PUT' ? 'set' : 'create'} ${base}/${path} ${flags.join(' ')}`;
}
