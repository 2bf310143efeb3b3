import { badParameters, refusal } from '../errors.js';
import type { FirewallEntry, VmFirewall } from '../firewalls.js';
import type { Kind, Schema } from '../http/params.js';
import type { Call, Route } from '../http/router.js';

const AT = '/nodes/{node}/qemu/{vmid}/firewall';
const FLAGS = ['enable', 'dhcp', 'ipfilter', 'macfilter', 'ndp', 'radv', 'nomatch'];
const DIGEST = { digest: '0'.repeat(40) };

function schemaOf(required: string, optional: string): Schema {
  const kinds = (names: string, kind: Kind): [string, Kind][] =>
    names
      .split(' ')
      .filter(Boolean)
      .map((name) => [name, kind]);
  return Object.fromEntries([...kinds(required, 'string'), ...kinds(optional, 'string?')]);
}

function reading(path: string, answer: (file: VmFirewall, call: Call) => unknown): Route {
  const run = (call: Call): unknown => answer(fileOf(call, 'VM.Audit'), call);
  return { method: 'GET', path: `${AT}/${path}`, params: {}, run };
}

function writing(
  path: string,
  params: Schema,
  change: (file: VmFirewall, entry: FirewallEntry, call: Call) => void,
): Route {
  const run = (call: Call): void => {
    const values = Object.entries(call.params.raw).map(([key, value]) => [
      key,
      FLAGS.includes(key) ? Number(value) : value,
    ]);
    change(fileOf(call, 'VM.Config.Network'), Object.fromEntries(values) as FirewallEntry, call);
  };
  return { method: path === 'options' ? 'PUT' : 'POST', path: `${AT}/${path}`, params, run };
}

function fileOf({ site, user, vars }: Call, privilege: string): VmFirewall {
  site.access.demand(user, `/vms/${vars.vmid} ${privilege}`);
  return site.firewalls.of(Number(vars.vmid));
}

function membersOf({ ipSets }: VmFirewall, { vars }: Call): FirewallEntry[] {
  const found = ipSets.get(vars.name!);
  if (!found) throw refusal(`no such IPSet '${vars.name}'`);
  return found.members;
}

function addOnce(entries: FirewallEntry[], entry: FirewallEntry, key: string): void {
  if (entries.some((other) => other[key] === entry[key]))
    throw badParameters({ [key]: `'${entry[key]}' already exists` });
  entries.push(entry);
}

/** The IP sets that a caller may name in a rule. */
function visibleSets({ ipSets }: VmFirewall, { site, user }: Call): FirewallEntry[] {
  const { dc, sdn } = site.firewalls.sharedSets;
  const scopes = { dc, sdn: site.access.may(user, '/sdn SDN.Audit|SDN.Allocate') ? sdn : [], guest: ipSets.keys() };
  return Object.entries(scopes).flatMap(([scope, names]) =>
    [...names].map((name) => ({ type: 'ipset', name, ref: `+${name}`, scope })),
  );
}

function addRule(file: VmFirewall, rule: FirewallEntry, call: Call): void {
  const { aliases, rules } = file;
  for (const key of ['source', 'dest']) {
    const [, set, alias] = /^(?:\+(?:\w+\/)?(.+)|guest\/(.+))/.exec(String(rule[key])) ?? [];
    if (set !== undefined && !visibleSets(file, call).some(({ name }) => name === set))
      throw badParameters({ [key]: `no such ipset '${set}'` });
    if (alias !== undefined && !aliases.some(({ name }) => name === alias))
      throw badParameters({ [key]: `no such alias '${alias}'` });
  }
  // Proxmox ignores `pos` here.
  delete rule.pos;
  rules.unshift({ enable: 0, ...rule });
}

/** The firewall of a VM: options, aliases, IP sets and rules. */
export const firewallRoutes: Route[] = [
  reading('options', ({ options }) => ({ ...options, ...DIGEST })),
  reading('aliases', ({ aliases }) => aliases.map((alias) => ({ ...alias, ipversion: 4, ...DIGEST }))),
  reading('ipset', ({ ipSets }) => [...ipSets.values()].map(({ set }) => ({ ...set, ...DIGEST }))),
  reading('ipset/{name}', (file, call) => membersOf(file, call).map((member) => ({ ...member, ...DIGEST }))),
  { ...reading('refs', visibleSets), params: { type: { enum: ['ipset'] } } },
  reading('rules', ({ rules }) => rules.map((rule, pos) => ({ ...rule, pos, ...DIGEST }))),
  writing(
    'options',
    schemaOf('', 'enable dhcp ipfilter macfilter ndp radv policy_in policy_out log_level_in log_level_out'),
    ({ options }, given) => void Object.assign(options, given),
  ),
  writing('aliases', schemaOf('name cidr', 'comment'), ({ aliases }, alias) => addOnce(aliases, alias, 'name')),
  writing('ipset', schemaOf('name', 'comment'), ({ ipSets }, set) => {
    if (ipSets.has(String(set.name))) throw badParameters({ name: `IPSet '${set.name}' already exists` });
    ipSets.set(String(set.name), { set, members: [] });
  }),
  writing('ipset/{name}', schemaOf('cidr', 'comment nomatch'), (file, member, call) =>
    addOnce(membersOf(file, call), member, 'cidr'),
  ),
  writing(
    'rules',
    schemaOf('type action', 'pos enable macro iface source dest proto sport dport icmp-type log comment'),
    addRule,
  ),
];
