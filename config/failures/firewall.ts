import { named } from '@prox-ops/operations/runtime/words';
import { Problem, type Certainty } from '../problem';
import { listOf, mapping, valueAt, type Mapping } from '../reading/values';
import { isInSubnets, isSubnet } from '../values/ip';
import type { PatchedMachine } from './machine';

type Nodes = 'every node' | 'control planes' | 'workers';

interface Port {
  to: Nodes;
  protocol: 'tcp' | 'udp';
  port: number;
  from: Nodes;
  for: string;
  /** If no rule opens it. `always`: prox-ops itself connects to it, so no cluster that it can manage has it closed. */
  certain: Certainty;
}

/** The ports between the nodes. docs/network.md shows this table. */
export const PORTS: Port[] = [
  { to: 'every node', protocol: 'tcp', port: 50000, from: 'control planes', for: 'the Talos API', certain: 'always' },
  { to: 'every node', protocol: 'tcp', port: 10250, from: 'control planes', for: 'the kubelet', certain: 'never' },
  { to: 'every node', protocol: 'udp', port: 4789, from: 'every node', for: 'flannel', certain: 'never' },
  {
    to: 'control planes',
    protocol: 'tcp',
    port: 6443,
    from: 'every node',
    for: 'the Kubernetes API',
    certain: 'always',
  },
  {
    to: 'control planes',
    protocol: 'tcp',
    port: 50001,
    from: 'workers',
    for: 'certificates of Talos',
    certain: 'unless it has booted',
  },
  {
    to: 'control planes',
    protocol: 'tcp',
    port: 2379,
    from: 'control planes',
    for: 'clients of etcd',
    certain: 'unless it has booted',
  },
  {
    to: 'control planes',
    protocol: 'tcp',
    port: 2380,
    from: 'control planes',
    for: 'members of etcd',
    certain: 'unless it has booted',
  },
];

/** The ports that Talos' firewall closes on a machine. Talos opens none automatically, except on the link of KubeSpan. */
export function* closedPorts(machine: PatchedMachine, all: PatchedMachine[]): Generator<Problem> {
  const { config, documents, setting, placeOf } = machine;
  const blocks = documents.some(({ kind, ingress }) => kind === 'NetworkDefaultActionConfig' && ingress === 'block');
  const hasKubeSpan =
    setting('machine.network.kubespan.enabled') === true ||
    documents.some(({ kind, enabled }) => kind === 'KubeSpanConfig' && enabled === true);
  for (const row of PORTS) {
    const rules = documents.filter((document) => selects(document, row));
    if (!blocks && rules.length === 0) continue;
    if (!isAmong(row.to, machine) || (row.for === 'flannel' && config.cluster.cni !== 'flannel')) continue;
    const peers = hasKubeSpan ? [] : all.filter((other) => other !== machine && isAmong(row.from, other));
    // If the default is to accept, each rule drops the sources that it does not list.
    const isOpenFor = (address: string): boolean => rules[blocks ? 'some' : 'every']((rule) => admits(rule, address));
    const lockedOut = peers.filter((peer) => !peer.addresses.some(isOpenFor)).map(({ node }) => node.name);
    const port = `${row.protocol.toUpperCase()} port ${row.port}`;
    if (rules.length === 0 && (row.certain === 'always' || lockedOut.length > 0)) {
      const message = (nodes: string): string =>
        `Talos' firewall would close ${port} (${row.for}) on ${nodes}, because it blocks by default and no rule has that port.`;
      const from =
        row.certain === 'always'
          ? `${config.cluster.subnet} and the machine that runs prox-ops`
          : config.cluster.subnet;
      const remedy = `Add a NetworkRuleConfig that opens it for ${from}.`;
      yield new Problem(placeOf('NetworkDefaultActionConfig'), `a rule for ${port}`, 'none', message, {
        certain: row.certain,
        remedy,
      });
    } else if (lockedOut.length > 0) {
      // A node may connect from an address that the stack file does not have.
      const closed = all.filter((peer) => isAmong(row.from, peer) && !peer.addresses.some(isOpenFor));
      const found = named(closed.map(({ node }) => node.name));
      const message = (nodes: string): string =>
        `Talos' firewall may keep ${found} from ${port} (${row.for}) on ${nodes}, because the rule for that port lacks their addresses.`;
      const at = placeOf(JSON.stringify(rules[0]?.['name']), 'name');
      yield new Problem(at, `a rule for ${port} that admits ${row.from}`, `one without ${found}`, message, {
        remedy: 'Add them to its ingress.',
      });
    }
  }
}

function isAmong(nodes: Nodes, { node: { role } }: PatchedMachine): boolean {
  return nodes === 'every node' || (nodes === 'workers') === (role === 'worker');
}

function selects(document: Mapping, { protocol, port }: Port): boolean {
  if (document['kind'] !== 'NetworkRuleConfig' || valueAt(document, ['portSelector', 'protocol']) !== protocol)
    return false;
  return listOf(valueAt(document, ['portSelector', 'ports'])).some((range) => {
    const [first = NaN, last = first] = String(range).split('-').map(Number);
    return first <= port && port <= last;
  });
}

/** A subnet that is still encrypted may have any address. */
function admits(rule: Mapping, address: string): boolean {
  const entries = listOf(rule['ingress']).map(mapping);
  const subnets = (key: string): string[] => entries.map((entry) => String(entry[key])).filter(isSubnet);
  if (subnets('subnet').length < entries.length) return true;
  return isInSubnets(subnets('subnet'), address) && !isInSubnets(subnets('except'), address);
}
