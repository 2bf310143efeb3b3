import type { WayOut } from '../runtime/findings/finding.js';
import { valueOf } from '../runtime/read.js';
import { UNKNOWN_CAUSE } from '../runtime/findings/runbooks.js';
import { person } from '../runtime/findings/ways.js';
import { named } from '../runtime/words.js';
import type { RowDetails } from './cause.js';
import { awaitsControlPlane, type DiagnosisFacts, guestOf, type NodeFacts, isReady } from './facts.js';
import { orReserving } from './otherAddress.js';

/* Several machines rarely break at once. If their host or their network is the cause, a new VM there would not respond either. */

/** Where a node's VM is connected. What is absent is not known, or it has no VLAN. */
interface Connection {
  host?: string | undefined;
  bridge?: string | undefined;
  vlan?: string | undefined;
}

/** Running VMs that do not respond. */
interface UnreachableGroup {
  nodes: NodeFacts[];
  shared: Connection;
  /** No other node responds there. */
  isSuspect: boolean;
}

/** What can fail together. */
const SCOPES: (keyof Connection)[][] = [['host'], ['host', 'bridge'], ['host', 'vlan'], ['bridge'], ['vlan']];

/** A node that a run has out of service has its own reasons, and so has one with another address or without its storage. */
export function isUnreachableVm(facts: DiagnosisFacts, node: NodeFacts): boolean {
  const { member, machine, reportedAddress, installed } = node;
  const reason = installed ?? reportedAddress ?? valueOf(node.vm)?.unavailableStorage;
  const isUnexplained =
    !member.isOut && reason === undefined && !isReady(facts, member) && !awaitsControlPlane(facts, node);
  return machine?.machine === 'silent' && isUnexplained && guestOf(facts, member)?.running === true;
}

function connectionOf(facts: DiagnosisFacts, { member, vm }: NodeFacts): Connection {
  return { host: guestOf(facts, member)?.host, ...valueOf(vm)?.network };
}

function responds(facts: DiagnosisFacts, node: NodeFacts): boolean {
  return isReady(facts, node.member) || (node.machine !== undefined && node.machine.machine !== 'silent');
}

/** A migration keeps the name of the bridge, but the other host may lack its VLAN. Undefined if another node responds there. */
export function migrationText(facts: DiagnosisFacts, node: NodeFacts): string | undefined {
  const [{ host }, before] = [connectionOf(facts, node), node.member.vm?.host];
  const works = facts.nodes.some((other) => responds(facts, other) && connectionOf(facts, other).host === host);
  if (host === undefined || host === before || works) return undefined;
  return `Its VM was migrated to ${host}, where no other node responds. Check its bridge and VLAN there first, or migrate it back to ${before}.`;
}

/** First the largest groups whose host, bridge or VLAN has no node that responds, then the rest. Each has at least two nodes. */
export function unreachableGroups(facts: DiagnosisFacts): UnreachableGroup[] {
  const responding = facts.nodes.filter((node) => responds(facts, node));
  const groups: UnreachableGroup[] = [];
  let left = facts.nodes
    .filter((node) => isUnreachableVm(facts, node))
    .sort((one, other) => one.member.name.localeCompare(other.member.name));
  while (left.length > 1) {
    const suspects = left.flatMap((node) =>
      SCOPES.map((scope) => {
        const own = connectionOf(facts, node);
        const isThere = (other: NodeFacts): boolean =>
          scope.every((part) => own[part] !== undefined && connectionOf(facts, other)[part] === own[part]);
        return responding.some(isThere) ? [] : left.filter(isThere);
      }),
    );
    const [largest = []] = suspects.sort((one, other) => other.length - one.length);
    const nodes = largest.length > 1 ? largest : left;
    groups.push({ nodes, shared: sharedBy(facts, nodes), isSuspect: largest.length > 1 });
    left = left.filter((node) => !nodes.includes(node));
  }
  return groups;
}

function sharedBy(facts: DiagnosisFacts, nodes: NodeFacts[]): Connection {
  const common = (part: keyof Connection): string | undefined => {
    const [first, ...others] = nodes.map((node) => connectionOf(facts, node)[part]);
    return others.every((one) => one === first) ? first : undefined;
  };
  return { host: common('host'), bridge: common('bridge'), vlan: common('vlan') };
}

/** Like "the host thor and the bridge vmbr0". Empty if they share nothing. */
export function sharedText({ shared: { host, bridge, vlan } }: UnreachableGroup): string {
  return named(
    [host && `the host ${host}`, bridge && `the bridge ${bridge}`, vlan && `VLAN ${vlan}`].flatMap((one) => one ?? []),
  );
}

export function describeSharedOutage(facts: DiagnosisFacts): RowDetails {
  const groups = unreachableGroups(facts);
  const sentences = groups.flatMap((group) => {
    const [names, shared] = [named(group.nodes.map(({ member }) => member.name)), sharedText(group)];
    const others = group.isSuspect ? 'and no other node responds there' : 'but other nodes respond there';
    return [
      `${names} do not respond, although their VMs run.`,
      ...(shared ? [`They share ${shared}, ${others}.`] : []),
    ];
  });
  const way = orReserving(wayOutOfGroup(facts, groups[0]!), groups[0]!.nodes);
  return { code: 'shared-outage', object: 'the network', message: sentences.join(' '), next: way };
}

export function wayOutOfGroup(facts: DiagnosisFacts, { nodes, shared, isSuspect }: UnreachableGroup): WayOut {
  const vms = named(
    nodes.map(({ member }) => `VM ${member.vm?.vmId}`),
    Infinity,
  );
  const consoles = `at the consoles of ${vms}, and restart those that hang. If they stay down: ${UNKNOWN_CAUSE}`;
  if (!isSuspect) return person(`Look ${consoles}`);
  const hosts = named([...new Set(nodes.flatMap((node) => connectionOf(facts, node).host ?? []))], Infinity);
  const link = [
    `${shared.bridge ?? 'each bridge'} needs a port that is up`,
    ...(shared.vlan === undefined ? [] : [`the switch must carry VLAN ${shared.vlan}`]),
  ];
  return person(
    `Check the network of ${hosts} first: ${link.join(', and ')}. To list the ports of its bridges, run there: bridge link\n` +
      `If that network works, look ${consoles}`,
  );
}
