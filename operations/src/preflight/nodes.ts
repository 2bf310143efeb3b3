import { cordonedByUs, isBroken, pressuresOn } from '../checks/nodes.js';
import {
  assertMayReboot,
  assertQuorumWithout,
  type EtcdView,
  isHealthy,
  isOnlyMember,
  memberOf,
  unhealthyMembers,
} from '../checks/etcdView.js';
import { type Node, holds } from '../clients/kubernetesObjects.js';
import type { SiteGuest } from '../clients/proxmoxSite.js';
import { messageOf } from '../runtime/errors.js';
import { howToAccept, isAccepted, nodeSubject } from '../workloads/accepted.js';
import { type Finding, findingsAbout, type Found } from './finding.js';
import type { NodeChange, PreflightRequest } from './request.js';

const { blocker, warning } = findingsAbout('node');

/**
 * Whether a problem of this node blocks the rollout. It does not if this node is replaced first, because that may fix
 * the problem.
 */
export function blocksRollout(name: string, changes: NodeChange[]): boolean {
  return changes[0] !== undefined && changes[0].name !== name;
}

/** Broken nodes that do not block: `rollout.acceptMissing` names them, and only broken nodes leave before them. */
export function acceptedNodes(nodes: Node[], { changes, settings }: PreflightRequest): string[] {
  const healthy = changes.findIndex(({ name }) => !isBroken(nodes.find(({ metadata }) => metadata.name === name)));
  const isInTime = (node: string): boolean =>
    healthy < 0 || changes.slice(0, healthy).some(({ name }) => name === node);
  return brokenNames(nodes).filter((name) => isAccepted(nodeSubject(name), settings) && isInTime(name));
}

export function nodeFindings(
  nodes: Node[],
  request: PreflightRequest,
  guests: SiteGuest[] = [],
  etcd?: EtcdView,
): Finding[] {
  const { changes } = request;
  const accepted = acceptedNodes(nodes, request);
  const repair = howToRepair(brokenNames(nodes), changes, etcd);
  return nodes.flatMap((node) =>
    [notReady(node, changes, guests, { accepted, repair }), cordons(node, changes)].flat(),
  );
}

function brokenNames(nodes: Node[]): string[] {
  return nodes.filter(isBroken).map(({ metadata }) => metadata.name);
}

/** A node with a broken etcd member goes first: no other can leave before it. */
function howToRepair(broken: string[], changes: NodeChange[], etcd: EtcdView | undefined): string {
  const members = etcd?.members.filter((member) => !isHealthy(etcd, member)).map(({ hostname }) => hostname) ?? [];
  if (members.length > 1)
    return 'fix it, or restart its VM in Proxmox: no node is replaced while two etcd members are down';
  const first = [...members, ...changes.map(({ name }) => name), ...broken].find((name) => broken.includes(name));
  const planned = changes.find(({ name }) => name === first);
  const roll = `prox-ops roll ${planned && !planned.keepsVm && planned.action !== 'kubernetes' ? '--nodes' : '--replace'} ${first}`;
  const others = broken.filter((name) => name !== first);
  if (others.length === 0) return `fix it, or replace it first: ${roll}`;
  return `fix it, or replace the broken nodes one by one: ${roll} ${howToAccept(others.map(nodeSubject))}`;
}

function notReady(
  node: Node,
  changes: NodeChange[],
  guests: SiteGuest[],
  { accepted, repair }: { accepted: string[]; repair: string },
): Found {
  const pressures = pressuresOn(node);
  if (!isBroken(node)) return [];
  const type = holds(node, 'Ready') ? pressures[0] : 'Ready';
  const message = node.status?.conditions?.find((condition) => condition.type === type)?.message ?? '';
  const { name } = node.metadata;
  const finding = blocksRollout(name, changes) && !accepted.includes(name) ? blocker : warning;
  const off = guests.find((guest) => guest.name === name && !guest.running);
  const planned = changes.find((change) => change.name === name);
  return finding({
    object: `node ${name}`,
    expected: 'all other nodes Ready and without pressure before a node is drained',
    found: `${type === 'Ready' ? 'not Ready' : pressures.join(', ')}${message ? `: ${message}` : ''}`,
    // prox-ops itself stops the VM of a node that it replaces.
    remedy: off && !planned ? `start its VM ${off.vmid} in Proxmox; if that does not help, ${repair}` : repair,
  });
}

function cordons(node: Node, changes: NodeChange[]): Found {
  if (node.spec?.unschedulable !== true) return [];
  const { name } = node.metadata;
  const about = { object: `node ${name}`, expected: 'no node cordoned' };
  if (cordonedByUs(node))
    return (blocksRollout(name, changes) ? blocker : warning)({
      ...about,
      found: 'still cordoned by prox-ops',
      remedy: `return it to service first: prox-ops abort ${name}`,
    });
  // A node that a person cordoned may be unreliable. It stays cordoned after its replacement, and blocks the others.
  return (changes.some((change) => change.name !== name) ? blocker : warning)({
    ...about,
    found: 'not cordoned by prox-ops',
    remedy: `prox-ops does not uncordon it. When it may run pods again: kubectl uncordon ${name}`,
  });
}

/** Every etcd member must be healthy before a node is drained, and a control plane must not be needed for the quorum. */
export function etcdFindings(view: EtcdView, controlPlanes: string[], changes: NodeChange[]): Finding[] {
  const quorum = changes
    .filter(({ role, action }) => role === 'controlplane' && action !== 'add' && action !== 'kubernetes')
    .flatMap((change) => withoutMember(view, change));
  return [...quorum, ...members(view, controlPlanes, changes)];
}

function withoutMember(view: EtcdView, change: NodeChange): Found {
  try {
    const { name, address, action } = change;
    const named = view.members.find(({ hostname }) => hostname === name);
    const member = address === undefined ? named : memberOf(view, { name, address });
    // The only member is restored on the next VM.
    (action === 'remove' ? assertQuorumWithout : assertMayReboot)(view, member);
    return isOnlyMember(view, member) ? interruption(change) : [];
  } catch (error) {
    return blocker({
      topic: 'etcd',
      node: change.name,
      object: 'etcd',
      expected: 'a quorum of healthy members without this one',
      found: messageOf(error),
      remedy:
        view.members.length === 1
          ? 'it is the only control plane: add another one first'
          : 'restore the other members first',
    });
  }
}

function interruption({ name: node, keepsVm }: NodeChange): Finding {
  const until = keepsVm ? 'it is back' : 'its new VM has restored etcd from a snapshot, which takes some minutes';
  return warning({
    topic: 'etcd',
    node,
    object: 'the Kubernetes API',
    expected: 'another control plane that answers meanwhile',
    found: `${node} is the only one`,
    remedy: `kubectl and controllers stop until ${until}; pods on other nodes keep running`,
  });
}

function members(view: EtcdView, controlPlanes: string[], changes: NodeChange[]): Finding[] {
  const [first] = changes;
  const own = first?.role === 'controlplane' ? view.members.find(({ hostname }) => hostname === first.name) : undefined;
  const live = new Set([...view.live.values()].map(({ address }) => address));
  const added = changes.filter(({ action }) => action === 'add').map(({ address }) => address);
  const absent = controlPlanes
    .filter((address) => !live.has(address) && address !== first?.address && !added.includes(address))
    .map((address) => view.troubles.find((trouble) => trouble.startsWith(`${address}:`)) ?? `${address}: no member`);
  return [...unhealthyMembers(view, own), ...absent].map((found) =>
    blocker({
      topic: 'etcd',
      object: 'etcd',
      expected: 'all other members healthy voters before a node is drained',
      found,
      remedy: 'fix that control plane, or replace it first: prox-ops roll --replace NODE',
    }),
  );
}
