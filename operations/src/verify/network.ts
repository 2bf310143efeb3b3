import { fullName } from '../clients/kubernetesObjects.js';
import type { ProxmoxClient } from '../clients/proxmox/client.js';
import { optionParts } from '../clients/proxmox/options.js';
import { skipped, verdict, type Check } from '../cluster/check.js';
import { mastersOf, type Attachment } from '../workloads/networks.js';
import type { ExpectedCluster, ExpectedNic, ExpectedNode } from './expected.js';
import { nodeProblems, type MachineFacts, type Machines } from './machines.js';
import { askNodes } from '../clients/askNodes.js';
import { counted } from '../runtime/words.js';

/** The part of the Proxmox client that this needs. */
export type VmReader = Pick<ProxmoxClient, 'configOf'>;

export function linksCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'links',
    describe: 'every NIC of every node exists, has a carrier and its address',
    how: 'talosctl get links and get addresses on every node; NICs are identified by their MAC address',
    run: async () => {
      const problems = nodeProblems(nodes, await machines.facts(), 'is not connected as planned', (node, facts) =>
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
  const own = addresses.filter((found) => found.link === link.name).map((found) => found.address);
  if (address === undefined || own.includes(address)) return state;
  return [...state, `${what} ${link.name} has ${own.join(', ') || 'no address'} instead of ${address}`];
}

export function vlansCheck(expected: ExpectedCluster, proxmox: VmReader): Check {
  const nodes = expected.nodes.filter(({ vmId }) => vmId !== 0);
  return {
    id: 'vlans',
    describe: "every VM's NICs are on the bridges and VLANs of the stack file",
    how: 'Proxmox: netN of every VM',
    run: async () => {
      const configurations = await askNodes(nodes, async ({ vmId }) => {
        const found = await proxmox.configOf(vmId);
        if (!found) throw new Error(`Proxmox has no VM ${vmId}`);
        return found;
      });
      const problems = nodeProblems(nodes, configurations, 'has other NICs than the stack file', vlanProblems);
      const tags = [...new Set(nodes.flatMap(({ nics }) => nics.flatMap(({ vlan }) => vlan ?? [])))];
      return verdict(
        problems,
        'bridges and VLANs of the stack file',
        `VLANs ${tags.sort((left, right) => left - right).join(', ') || 'none'} on ${counted(nodes.length, 'VM')}`,
      );
    },
  };
}

function vlanProblems({ nics }: ExpectedNode, configuration: Record<string, unknown>): string[] {
  const extra = Object.keys(configuration).filter((key) => /^net\d+$/.test(key)).length - nics.length;
  const problems = nics.flatMap((nic, index) => {
    const text = configuration[`net${index}`];
    if (typeof text !== 'string') return [`net${index} does not exist`];
    // virtio=BC:24:11:…,bridge=vmbr0,tag=62,trunks=62;81
    const [model = ''] = text.split(',');
    const { bridge, tag, trunks } = optionParts(text);
    return [
      ...differing(`net${index} mac`, model.replace(/^[^=]*=/, '').toUpperCase(), nic.mac.toUpperCase()),
      ...differing(`net${index} bridge`, bridge, nic.bridge),
      ...differing(`net${index} vlan`, tag === undefined ? undefined : Number(tag), nic.vlan),
      // A trunk without a list of VLANs carries all VLANs of its bridge.
      ...differing(`net${index} trunks`, trunks, nic.trunks?.join(';')),
    ];
  });
  return [...problems, ...(extra > 0 ? [counted(extra, 'unplanned NIC')] : [])];
}

function differing<T extends string | number>(what: string, found: T | undefined, planned: T | undefined): string[] {
  const wanted = planned === '' ? undefined : planned;
  return found === wanted ? [] : [`${what} ${found ?? 'none'} instead of ${wanted ?? 'none'}`];
}

export function multusCheck({ nodes }: ExpectedCluster, machines: Machines): Check {
  return {
    id: 'multus',
    describe: 'every worker has the network links that pods use',
    how: 'Kubernetes: masters in NetworkAttachmentDefinitions; talosctl get links on every worker',
    run: async ({ session }) => {
      const path = '/apis/k8s.cni.cncf.io/v1/network-attachment-definitions';
      const found = await session.kubernetes.list<Attachment>(path);
      if (!found || found.length === 0) return skipped('no NetworkAttachmentDefinition');
      const masters = found.map((attachment) => ({ name: fullName(attachment), links: mastersOf(attachment) }));
      const workers = nodes.filter(({ role }) => role === 'worker');
      const problems = nodeProblems(workers, await machines.facts(), 'lacks a link for its pods', (_, { links }) => {
        const names = new Set(links.map(({ name }) => name));
        return masters.flatMap(({ name, links: wanted }) =>
          wanted.filter((link) => !names.has(link)).map((link) => `${name} needs ${link}, which does not exist`),
        );
      });
      return verdict(problems, 'all master links on every worker', counted(found.length, 'attachment'));
    },
  };
}
