import { namespacedName } from '../clients/kubernetesObjects.js';
import type { TalosCli } from '../clients/talos.js';
import type { Link, LinkAddress } from '../clients/talosOutput.js';
import { askNodes, type NodeAnswer } from '../clients/askNodes.js';
import { mastersOf, type NetworkAttachment } from '../workloads/networks.js';
import type { ExpectedNode, ExpectedCluster, ExpectedNic } from './expected.js';
import { symptom, skipped, verdict, type Check } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { ended, counted } from '../runtime/words.js';

/** What a machine reports about itself. */
interface MachineFacts {
  links: Link[];
  addresses: LinkAddress[];
}

/** The parts of the Talos API that a verification reads. */
export type MachineReader = Pick<TalosCli, 'links' | 'linkAddresses' | 'discovered' | 'clock'>;

export function linksCheck({ nodes }: ExpectedCluster, reader: MachineReader): Check {
  return {
    id: 'links',
    describe: 'every NIC of every node exists, has a carrier and its address',
    how: 'talosctl get links and get addresses on every node; NICs are identified by their MAC address',
    run: async ({ view }) => {
      const answers = await view.once(askMachines, reader, nodes);
      const problems = nodeProblems(nodes, answers, 'is not connected as planned', (node, facts) =>
        node.nics.flatMap((nic, index) => linkProblems(nic, `NIC ${index} (${nic.mac})`, facts)),
      );
      const nics = nodes.flatMap((node) => node.nics);
      const addresses = nics.filter(({ address }) => address !== undefined).length;
      return verdict(
        problems,
        'every NIC up with its address',
        `${counted(nics.length, 'NIC')} up, ${addresses} with their address, on ${counted(nodes.length, 'node')}`,
      );
    },
  };
}

function linkProblems({ mac, address }: ExpectedNic, what: string, { links, addresses }: MachineFacts): string[] {
  const link = links.find((candidate) => candidate.mac === mac.toLowerCase() && candidate.type === 'ether');
  if (!link) return [`${what} does not exist`];
  const state = link.up ? [] : [`${what} ${link.name} has no carrier`];
  // A bond, a bridge and a VLAN have the MAC address of their NIC.
  const names = links.filter((other) => other.mac === link.mac).map(({ name }) => name);
  const own = addresses.filter((found) => names.includes(found.link)).map((found) => found.address);
  if (address === undefined || own.includes(address)) return state;
  return [...state, `${what} ${link.name} has ${own.join(', ') || 'no address'} instead of ${address}`];
}

export function multusCheck({ nodes }: ExpectedCluster, reader: MachineReader): Check {
  return {
    id: 'multus',
    describe: 'every worker has the network links that pods use',
    how: 'Kubernetes: masters in NetworkAttachmentDefinitions; talosctl get links on every worker',
    run: async ({ session, view }) => {
      const path = '/apis/k8s.cni.cncf.io/v1/network-attachment-definitions';
      const found = await session.kubernetes.list<NetworkAttachment>(path);
      if (!found || found.length === 0) return skipped('no NetworkAttachmentDefinition');
      const masters = found.map((attachment) => ({ name: namespacedName(attachment), links: mastersOf(attachment) }));
      const workers = nodes.filter(({ role }) => role === 'worker');
      const answers = await view.once(askMachines, reader, nodes);
      const problems = nodeProblems(workers, answers, 'lacks a link for its pods', (_, { links }) => {
        const names = new Set(links.map(({ name }) => name));
        return masters.flatMap(({ name, links: wanted }) =>
          wanted.filter((link) => !names.has(link)).map((link) => `${name} needs ${link}, which does not exist`),
        );
      });
      return verdict(problems, 'all master links on every worker', counted(found.length, 'attachment'));
    },
  };
}

/** Milliseconds. etcd and certificates tolerate more, but then the node does not synchronise with its time server. */
const MOST = 1_000;

export function clocksCheck({ nodes }: ExpectedCluster, reader: MachineReader): Check {
  return {
    id: 'clocks',
    describe: `every node's clock differs by at most ${MOST / 1000} s from its time server`,
    how: 'talosctl time of every node',
    run: async () => {
      const clocks = await askNodes(nodes, ({ address }) => reader.clock(address));
      let largest = 0;
      const problems = nodeProblems(nodes, clocks, 'has the wrong time', (_, { machine, reference, server }) => {
        const skew = Math.abs(machine - reference);
        largest = Math.max(largest, skew);
        return skew > MOST ? [`${(skew / 1000).toFixed(1)} s off ${server}`] : [];
      });
      return verdict(problems, 'synchronised clocks', `${counted(nodes.length, 'clock')}, at most ${largest} ms off`);
    },
  };
}

function askMachines(reader: MachineReader, nodes: ExpectedNode[]): Promise<Map<string, NodeAnswer<MachineFacts>>> {
  return askNodes(nodes, async ({ address }) => ({
    // One request after the other: if a machine does not answer, this costs only one timeout.
    links: await reader.links(address),
    addresses: await reader.linkAddresses(address),
  }));
}

/**
 * The problems of every node: what `look` finds, or the error if the node did not answer.
 * @param wrong what its problems mean, to follow the name of the node.
 */
function nodeProblems<N extends ExpectedNode, T>(
  nodes: readonly N[],
  answers: ReadonlyMap<string, NodeAnswer<T>>,
  wrong: string,
  look: (node: N, found: T) => string[],
): Finding[] {
  return nodes.flatMap((node) => {
    const answer = answers.get(node.name) ?? { trouble: 'not asked' };
    const problems = 'trouble' in answer ? [answer.trouble] : look(node, answer.found);
    const text = problems.join(', ');
    const message = `${node.name} ${'trouble' in answer ? 'could not be checked' : wrong}: ${ended(text)}`;
    return problems.length > 0 ? [symptom(`${node.name}: ${text}`, message)] : [];
  });
}
