import type { Symptom } from '../cluster/check.js';
import { CORDONED_BY, cordonedByUs, isBroken, pressuresOn } from '../cluster/nodes.js';
import { type EtcdView, isHealthy } from '../cluster/etcdView.js';
import { type Node, holds } from '../clients/kubernetesObjects.js';
import type { SiteGuest } from '../clients/proxmox/inventory.js';
import { isAccepted, nodeSubject } from '../workloads/accepted.js';
import { type Finding, findingsAbout, type Found } from '../runtime/finding.js';
import { keepsVm } from './action.js';
import type { Change } from './request.js';
import type { Settings } from '../runtime/contract.js';
import { proxOps } from '../runtime/remedy.js';
import { ended } from '../runtime/words.js';

const { blocker, warning } = findingsAbout('node');

/**
 * Whether a problem of this node blocks the rollout. It does not if this node is replaced first, because that may fix
 * the problem.
 */
function blocksRollout(name: string, changes: Change[]): boolean {
  return changes[0] !== undefined && changes[0].name !== name;
}

/** Broken nodes that do not block: `rollout.acceptMissing` names them, and only broken nodes leave before them. */
export function acceptedNodes(nodes: Node[], changes: Change[], settings: Settings): string[] {
  const healthy = changes.findIndex(({ name }) => !isBroken(nodes.find(({ metadata }) => metadata.name === name)));
  const isInTime = (node: string): boolean =>
    healthy < 0 || changes.slice(0, healthy).some(({ name }) => name === node);
  return brokenNames(nodes).filter((name) => isAccepted(nodeSubject(name), settings) && isInTime(name));
}

export function nodeFindings(
  nodes: Node[],
  changes: Change[],
  accepted: string[],
  guests: SiteGuest[] = [],
  etcd?: EtcdView,
  gone: string[] = [],
): Finding[] {
  const repair =
    gone.length > 0
      ? `first give the nodes without a VM a new one: ${proxOps(`roll --replace ${gone.join(' ')}`)}`
      : howToRepair(brokenNames(nodes), changes, etcd);
  // A VM that was restored with another id has the node's name, and must not start.
  const own = guests.filter(
    ({ name }) => !gone.includes(name) && guests.filter((one) => one.name === name).length === 1,
  );
  return nodes.flatMap((node) => [notReady(node, changes, own, { accepted, repair }), cordons(node, changes)].flat());
}

function brokenNames(nodes: Node[]): string[] {
  return nodes.filter(isBroken).map(({ metadata }) => metadata.name);
}

/** A node with a broken etcd member goes first: no other can leave before it. */
function howToRepair(broken: string[], changes: Change[], etcd: EtcdView | undefined): string {
  const members = etcd?.members.filter((member) => !isHealthy(etcd, member)).map(({ hostname }) => hostname) ?? [];
  if (members.length > 1)
    return 'fix it, or restart its VM in Proxmox: no node is replaced while two etcd members are down';
  const first = [...members, ...changes.map(({ name }) => name), ...broken].find((name) => broken.includes(name));
  const planned = changes.find(({ name }) => name === first);
  const roll = `roll ${planned && !keepsVm(planned) ? '--nodes' : '--replace'} ${first}`;
  const others = broken.filter((name) => name !== first);
  if (others.length === 0) return `fix it, or replace it first: ${proxOps(roll)}`;
  return `fix it, or replace the broken nodes one by one: ${proxOps(roll + excusing(others))}`;
}

/** The end of a command that lets a broken node be replaced while these are broken, too. */
export function excusing(broken: string[]): string {
  return broken.length === 0 ? '' : ` --set rollout.acceptMissing=${broken.map(nodeSubject).join(',')}`;
}

function notReady(
  node: Node,
  changes: Change[],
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
  const found = `${type === 'Ready' ? 'not Ready' : pressures.join(', ')}${message ? `: ${message}` : ''}`;
  return finding('node-unhealthy', {
    brokenNode: name,
    object: `node ${name}`,
    message: `No healthy node is drained while ${name} ${type === 'Ready' ? 'is' : 'has'} ${ended(found)}`,
    // prox-ops itself stops the VM of a node that it replaces.
    remedy: off && !planned ? `start its VM ${off.vmid} in Proxmox; if that does not help, ${repair}` : repair,
  });
}

function cordons(node: Node, changes: Change[]): Found {
  const isCordoned = node.spec?.unschedulable === true;
  const { name } = node.metadata;
  const about = { object: `node ${name}` };
  if (cordonedByUs(node))
    return (blocksRollout(name, changes) ? blocker : warning)('cordon-left-over', {
      ...about,
      message: `No other node is drained while ${name} is still ${isCordoned ? 'cordoned' : 'marked as cordoned'} by an earlier run of prox-ops.`,
      remedy:
        changes[0]?.name === name && isCordoned
          ? 'this rollout continues with that node'
          : isCordoned
            ? `return it to service first: ${proxOps(`abort ${name}`)}`
            : `it was uncordoned by hand. If ${proxOps(`abort ${name}`)} has nothing to do: kubectl annotate node ${name} ${CORDONED_BY}-`,
    });
  if (!isCordoned) return [];
  // A node that a person cordoned may be unreliable. It stays cordoned after its replacement, and blocks the others.
  return (changes.some((change) => change.name !== name && change.action !== 'add') ? blocker : warning)(
    'cordoned-by-others',
    {
      ...about,
      message: `No other node is drained while ${name} is cordoned. prox-ops did not cordon it, and does not uncordon it.`,
      advice: `When it may run pods again: kubectl uncordon ${name}`,
    },
  );
}

export function apiServerFindings(problems: Symptom[], changes: Change[]): Finding[] {
  return problems.map(({ node = '', text, message = ended(text) }) => {
    const option = changes.some(({ name }) => name === node) ? '--nodes' : '--replace';
    return (blocksRollout(node, changes) ? blocker : warning)('api-server-down', {
      brokenNode: node,
      object: `node ${node}`,
      message: `No other node is drained until ${node} serves the Kubernetes API. ${message}`,
      advice: `If a patch is the cause, correct it and run: ${proxOps('roll')}\nOtherwise, replace ${node} first: ${proxOps(`roll ${option} ${node}`)}`,
    });
  });
}
