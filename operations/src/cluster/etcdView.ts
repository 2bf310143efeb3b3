import type { Talos } from '../clients/talos.js';
import type { EtcdMember, EtcdStatus } from '../clients/talosOutput.js';
import type { NodeTarget } from '../runtime/contract/contract.js';
import { messageOf, orUndefined } from '../runtime/errors.js';
import { counted, ended, named } from '../runtime/words.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import type { Finding } from '../runtime/findings/finding.js';

const refusal = refusalsAbout('etcd');

/** The state of etcd, as its running members report it. */
export interface EtcdView {
  members: EtcdMember[];
  /** Members that answer, by member id. */
  live: Map<string, { address: string; status: EtcdStatus }>;
  /** The errors of the members that do not answer. */
  troubles: string[];
}

/**
 * Asks these control planes, and then the other members that they list: the addresses that were recorded with a step may be
 * older than the cluster. @param except addresses that must not be asked.
 * @throws Refusal if none answers, or if their member lists differ.
 */
export async function readEtcd(talos: Talos, controlPlanes: string[], except: string[] = []): Promise<EtcdView> {
  const ask = async (address: string): Promise<{ address: string; status: EtcdStatus; members: EtcdMember[] }> => {
    const [status, members] = await Promise.all([talos.etcdStatus(address), talos.etcdMembers(address)]);
    return { address, status, members };
  };
  const asked = await Promise.all(
    controlPlanes.map((address) => ask(address).catch((error: unknown) => `${address}: ${messageOf(error)}`)),
  );
  const troubles = asked.filter((one) => typeof one === 'string');
  const answers = asked.filter((one) => typeof one !== 'string');
  const live = new Map(answers.map(({ address, status }) => [status.id, { address, status }]));
  const lists = answers.map(({ members }) => members);
  const members = agreed(lists, troubles);
  const known = [...controlPlanes, ...except];
  const unasked = members.filter(
    (member) => !member.learner && !live.has(member.id) && !hostsOf(member).some((host) => known.includes(host)),
  );
  const askMember = async (member: EtcdMember): Promise<void> => {
    for (const address of hostsOf(member)) {
      const status = await talos.etcdStatus(address).catch(() => undefined);
      // Another machine may have that address by now.
      if (status?.id === member.id) return void live.set(member.id, { address, status });
    }
  };
  await Promise.all(unasked.map(askMember));
  return { members, live, troubles };
}

function agreed(lists: EtcdMember[][], troubles: string[]): EtcdMember[] {
  const [first] = lists;
  if (!first) {
    const found = troubles.join('; ') || 'the stack has no control planes';
    throw refusal('unreachable', {
      object: 'etcd',
      message: `No control plane lists the members of etcd: ${ended(found)}`,
      found,
    });
  }
  const ids = (members: EtcdMember[]): string =>
    members
      .map(({ id }) => id)
      .sort()
      .join(', ');
  const other = lists.find((list) => ids(list) !== ids(first));
  if (other)
    throw refusal('etcd-member-unhealthy', {
      object: 'etcd',
      message: `The control planes list different etcd members: one has ${ids(first)}, and another ${ids(other)}.`,
    });
  return first;
}

export function voters({ members }: EtcdView): EtcdMember[] {
  return members.filter(({ learner }) => !learner);
}

/** A member that answers, has no error and sees a leader. */
export function isHealthy({ live }: EtcdView, member: EtcdMember): boolean {
  const status = live.get(member.id)?.status;
  return status !== undefined && status.errors === '' && hasLeader(status);
}

/** The highest one, because a member may lag. Undefined if none reports one. */
export function termOf({ live }: EtcdView): number | undefined {
  return Math.max(0, ...[...live.values()].map(({ status }) => status.raftTerm)) || undefined;
}

export function hasLeader({ leader }: EtcdStatus): boolean {
  return /[1-9a-f]/.test(leader);
}

type MemberAddress = Pick<NodeTarget, 'name' | 'address' | 'etcdAddresses'>;

/** The etcd member of a node; undefined if it has none. @throws Refusal, see `unclearMemberFindings`. */
export function memberOf(view: EtcdView, node: MemberAddress): EtcdMember | undefined {
  refuseBlockers(unclearMemberFindings(view, node));
  return ownMember(view, node);
}

function ownMember(view: EtcdView, { name, address, etcdAddresses }: MemberAddress): EtcdMember | undefined {
  // A member that was added and never started has no name yet.
  return membersAt(view, address, etcdAddresses).find(({ hostname }) => hostname === name || hostname === '');
}

/** A member that has only the name or only the address of the node may belong to another machine. */
export function unclearMemberFindings(view: EtcdView, node: MemberAddress): Finding[] {
  const byName = view.members.filter(({ hostname }) => hostname === node.name);
  const placed = membersAt(view, node.address, node.etcdAddresses);
  const sure = ownMember(view, node);
  if (sure && byName.every((member) => member === sure)) return [];
  if (byName.length === 0 && placed.length === 0) return [];
  const found = [...new Set([...byName, ...placed])].map(
    (member) => `${member.hostname || 'unnamed'} at ${member.peerUrls.join(',')}`,
  );
  return [
    memberNeeded({
      message: `It is not clear which etcd member is that of ${node.name} at ${node.address}, because etcd lists ${named(found)}.`,
      expected: `one etcd member with the name ${node.name} and the address ${node.address}`,
      found: found.join('; '),
    }),
  ];
}

/** The plan and the step each have their usual way out of it. */
export function memberNeeded(details: Pick<Finding, 'message' | 'expected' | 'found' | 'next'>): Finding {
  return { code: 'etcd-member-needed', severity: 'blocker', topic: 'etcd', object: 'etcd', ...details };
}

/** The member with that address, whatever its name. */
export function memberAt(view: EtcdView, address: string, etcdAddresses?: string[]): EtcdMember | undefined {
  return membersAt(view, address, etcdAddresses)[0];
}

/** A member may advertise another address than that of its node, such as a loopback address. */
function membersAt({ members, live }: EtcdView, address: string, etcdAddresses: string[] = []): EtcdMember[] {
  const own = [address, ...etcdAddresses];
  return members.filter(
    (member) => live.get(member.id)?.address === address || hostsOf(member).some((host) => own.includes(host)),
  );
}

/** The addresses at which other members reach it. */
export function hostsOf(member: EtcdMember): string[] {
  return member.peerUrls.flatMap((url) => orUndefined(() => new URL(url).hostname.replace(/^\[|\]$/g, '')) ?? []);
}

/** A blocker, unless the other healthy voters have a quorum without this member. */
export function findingsWithout(view: EtcdView, member: EtcdMember | undefined): Finding[] {
  const rest = voters(view).filter(({ id }) => id !== member?.id);
  const healthy = rest.filter((other) => isHealthy(view, other));
  const needed = Math.floor(rest.length / 2) + 1;
  if (rest.length > 0 && healthy.length >= needed) return [];
  const troubles = view.troubles.length > 0 ? ` (${view.troubles.join('; ')})` : '';
  return [
    memberNeeded({
      message:
        rest.length === 0
          ? 'etcd would stop without this node, because it has no other voter.'
          : `etcd would lose its quorum without this node. It needs ${counted(needed, 'healthy voter')} among the others, and has ${healthy.length} of ${rest.length}${troubles}.`,
      expected: `at least ${needed} healthy etcd voters without this node`,
      found: `${healthy.length} of ${rest.length} healthy${troubles}`,
    }),
  ];
}

/** Whether etcd, and with it the Kubernetes API, stops while this member is away. */
export function isOnlyMember({ members }: EtcdView, member: EtcdMember | undefined): boolean {
  return members.length === 1 && members[0]?.id === member?.id;
}

/** A reboot keeps the member's data, so even the only member may be away. */
export function findingsDuringReboot(view: EtcdView, member: EtcdMember | undefined): Finding[] {
  return member && isOnlyMember(view, member) && isHealthy(view, member) ? [] : findingsWithout(view, member);
}

/** Members, apart from `except`, that are not healthy or still learners, each as text. */
export function unhealthyMembers(view: EtcdView, except?: EtcdMember): string[] {
  return view.members
    .filter(({ id }) => id !== except?.id)
    .flatMap((member) => {
      const name = member.hostname || member.id;
      if (member.learner) return [`etcd member ${name} is still a learner`];
      const errors = view.live.get(member.id)?.status.errors;
      return isHealthy(view, member) ? [] : [`etcd member ${name} is not healthy${errors ? ` (${errors})` : ''}`];
    });
}
