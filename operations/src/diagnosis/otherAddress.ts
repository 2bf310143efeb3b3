import { isUuidOf } from '../clients/ownMachine.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { OTHER_ADDRESS } from '../runtime/findings/runbooks.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { person } from '../runtime/findings/ways.js';
import { named } from '../runtime/words.js';
import type { RowDetails } from './cause.js';
import { type DiagnosisFacts, guestOf, type Member, type NodeFacts } from './facts.js';

/** Whether a request to the node's address would reach another machine, or none although the node runs elsewhere. */
export function hasOtherAddress({ otherUuid, reportedAddress, machine }: NodeFacts): boolean {
  const isOwnAbsent = machine?.machine === 'silent' || machine?.machine === 'of other CA';
  return otherUuid !== undefined || (reportedAddress !== undefined && isOwnAbsent);
}

function isMachineOf({ uuid, metal }: Member, found: string | undefined): boolean {
  return uuid !== undefined && found !== undefined && isUuidOf({ uuid, ...(metal && { metal }) }, found);
}

/** Without the Kubernetes API, it is known only if it is the address of another node. */
function presentAddress({ member, reportedAddress }: NodeFacts, { nodes }: DiagnosisFacts): string | undefined {
  return nodes.find(({ otherUuid }) => isMachineOf(member, otherUuid))?.member.address ?? reportedAddress;
}

export function describeOtherAddress(node: NodeFacts, facts: DiagnosisFacts): RowDetails {
  const { name, address } = node.member;
  const present = presentAddress(node, facts);
  const occupant =
    facts.nodes.find(({ member }) => isMachineOf(member, node.otherUuid))?.member.name ??
    `another machine${node.otherUuid ? ` (UUID ${node.otherUuid})` : ''}`;
  const taken = node.otherUuid === undefined ? '' : `, which ${occupant} has now`;
  const message =
    present === undefined
      ? `${name} cannot be reached, because ${occupant} has its address, ${address}.`
      : `${name} has the address ${present} instead of ${address}${taken}.`;
  const way = node.member.mayUseDhcp ? reserving(facts) : withoutDhcp(node.member, present);
  return { code: 'other-address', ...aboutNode(name), message, next: way };
}

/** One advice for all such nodes, because none gets its address back while another has the lease. */
function reserving(facts: DiagnosisFacts): WayOut {
  const members = facts.nodes.filter((node) => node.member.mayUseDhcp && hasOtherAddress(node)).map((it) => it.member);
  const restarts = members.map((member) => {
    const guest = guestOf(facts, member);
    return guest
      ? `Then restart ${member.name}, so that it asks again. To do that, run on ${guest.host}: qm reboot ${guest.vmid}`
      : `Then restart the machine of ${member.name}, so that it asks again.`;
  });
  const leases = members.length === 1 ? 'Delete any other lease of that address.' : 'Delete their present leases.';
  return person(
    [
      `In your DHCP server, reserve ${reservationsOf(members)}. ${leases}`,
      ...restarts,
      `If that does not help: ${OTHER_ADDRESS}`,
    ].join('\n'),
  );
}

function reservationsOf(members: Member[]): string {
  const each = members.map(
    ({ name, address, mac }) => `${address} for the MAC address ${mac === undefined ? '' : `${mac} `}of ${name}`,
  );
  return named(each, Infinity);
}

/** For machines that do not answer, and whose present address nothing shows. */
export function orReserving(way: WayOut, unreachable: NodeFacts[]): WayOut {
  const members = unreachable.map(({ member }) => member).filter(({ mayUseDhcp }) => mayUseDhcp);
  if (members.length === 0) return way;
  const first = `If a console shows another address, reserve ${reservationsOf(members)} in your DHCP server, and restart that machine.`;
  return { ...way, text: `${first}\n${way.text}` };
}

function withoutDhcp({ name, address }: Member, present: string | undefined): WayOut {
  return person(
    present === undefined
      ? 'Give that machine another address, or switch it off.'
      : `Set the address of ${name} back to ${address} in its machine configuration: talosctl --endpoints ${present} --nodes ${present} edit machineconfig`,
  );
}
