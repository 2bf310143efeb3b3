import { talosAddress, type Node } from '../../../clients/kubernetesObjects.js';
import {
  type EtcdView,
  hostsOf,
  isHealthy,
  isOnlyMember,
  memberAt,
  memberOf,
  unclearMemberFindings,
  unhealthyMembers,
  voters,
} from '../../../cluster/etcdView.js';
import { leavesService, effectsOf } from '../../../runtime/contract/nodeChange.js';
import { spareFindings, type Runner } from './etcdSpare.js';
import { type Finding, findingsAbout, type FindingOrList, type WithWayOut } from '../../../runtime/findings/finding.js';
import type { ChangeForRules } from '../../request.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import { counted, ended, capitalized } from '../../../runtime/words.js';
import { command, person } from '../../../runtime/findings/ways.js';
import { type Diagnosed, firstCause } from '../../../diagnosis/cause.js';

const { blocker, warning } = findingsAbout('etcd');

/** A control plane that leaves must not be needed for the quorum. */
export function quorumFindings(
  view: EtcdView,
  changes: ChangeForRules[],
  runner: Runner,
  causes: Diagnosed[],
): Finding[] {
  return changes.flatMap((change, index) => {
    if (change.role !== 'controlplane' || !leavesService(change)) return [];
    const isLeftAlone = voters(view).length > 1 && votersAfter(view, changes.slice(0, index)) === 1;
    return [withoutMember(view, change, runner, causes), isLeftAlone ? interruption(change) : []].flat();
  });
}

function votersAfter(view: EtcdView, changes: ChangeForRules[]): number {
  const count = (action: ChangeForRules['action']): number =>
    changes.filter((change) => change.role === 'controlplane' && change.action === action).length;
  return voters(view).length + count('add') - count('remove');
}

/** A rollout that removes control planes may leave an etcd that survives fewer failures. */
export function toleranceFindings(view: EtcdView, changes: ChangeForRules[]): Finding[] {
  const [before, after] = [voters(view).length, votersAfter(view, changes)];
  const [had, has] = [before, after].map((members) => Math.floor((members - 1) / 2)) as [number, number];
  if (after < 1 || has >= had) return [];
  const left = after === 1 ? 'only one control plane' : `${after} control planes`;
  const loss = after === 1 ? ', and its disk has the only copy of etcd' : '';
  return [
    warning('fewer-control-planes', {
      object: 'etcd',
      message: `With ${left}, the Kubernetes API will stop as soon as ${has === 0 ? 'one fails' : `${has + 1} fail`}${loss}. Now it survives the failure of ${counted(had, 'control plane')}.`,
      next: person(`To avoid that, keep ${2 * had + 1} control planes in the stack file.`),
    }),
  ];
}

/** Call if etcd does not answer. */
export function noSnapshotFindings(changes: ChangeForRules[]): Finding[] {
  const first = changes.find(({ role }) => role === 'controlplane');
  if (!first) return [];
  return [
    warning('no-etcd-snapshot', {
      node: first.name,
      object: 'etcd',
      message: `No etcd snapshot can be saved before ${first.name} changes, because etcd does not answer.`,
      next: person('Keep your latest snapshot or backup: it may be the only way back.'),
    }),
  ];
}

function withoutMember(view: EtcdView, change: ChangeForRules, runner: Runner, causes: Diagnosed[]): FindingOrList {
  const { name, address } = change;
  const vmAddress = change.vm?.address ?? address;
  if (address && vmAddress && vmAddress !== address && memberAt(view, vmAddress)?.hostname === name)
    return otherAddress(name, vmAddress);
  const advise = (finding: Finding): Finding => withWayOut(finding, name, view, causes);
  const unclear = address === undefined ? [] : unclearMemberFindings(view, { ...change, address });
  if (unclear.length > 0) return unclear.map(advise);
  const named = view.members.find(({ hostname }) => hostname === name);
  const member = address === undefined ? named : memberOf(view, { ...change, address });
  const needed = spareFindings(view, member, change, runner);
  if (needed.length > 0) return needed.map(advise);
  return isOnlyMember(view, member) ? interruption(change) : [];
}

/** A plan shows a finding without the name of a step before it, and knows why another member is not healthy. */
function withWayOut(finding: Finding, node: string, view: EtcdView, causes: Diagnosed[]): Finding {
  const message = finding.message.includes(node) ? finding.message : `${node} cannot leave now. ${finding.message}`;
  const about = { ...finding, node, message };
  if (finding.next) return { ...about, next: { ...finding.next, text: capitalized(finding.next.text) } };
  const other = voters(view).find((one) => one.hostname !== node && !isHealthy(view, one));
  if (other) return { ...about, ...becauseOf(other.hostname, message, causes) };
  const usual =
    view.members.length === 1
      ? 'It is the only control plane: add another one first.'
      : 'Repair the other members first.';
  return { ...about, next: person(usual) };
}

function otherAddress(node: string, present: string): Finding {
  return blocker('control-plane-address', {
    node,
    object: 'etcd',
    message: `${node} cannot get another address, because its etcd member is known by its name and by ${present}.`,
    next: person(
      `Set nodes.${node}.address: ${present} again. Or make it a new node: also give it another name and a free vmId, and run ${proxOps('roll --nodes NEW')} && ${proxOps('roll')}`,
    ),
  });
}

function interruption(change: ChangeForRules): Finding {
  const { name: node } = change;
  return warning('only-control-plane', {
    node,
    object: 'the Kubernetes API',
    effect: 'downtime',
    message: `The Kubernetes API will be down until ${effectsOf(change).vm === 'kept' ? `${node} is back` : `the new VM of ${node} has restored etcd from a snapshot`}, because ${node} is the only control plane. Pods on other nodes keep running.`,
  });
}

/** Nodes that are off at the same time keep their members, so the others must be a majority of all voters. */
export function majorityFindings(view: EtcdView, host: string, nodes: readonly string[]): Finding[] {
  const all = voters(view);
  const staying = all.filter(({ hostname }) => !nodes.includes(hostname));
  const healthy = staying.filter((member) => isHealthy(view, member));
  const needed = Math.floor(all.length / 2) + 1;
  if (staying.length === all.length || healthy.length >= needed) return [];
  return [
    blocker('etcd-majority-on-host', {
      object: 'etcd',
      expected: `${needed} of its ${all.length} member(s) healthy on other hosts than ${host}`,
      found: `${healthy.length}, so Kubernetes would stop`,
      message: `Kubernetes would stop while ${host} is down. etcd needs ${needed} of its ${counted(all.length, 'member')}, and the other hosts have ${counted(healthy.length, 'healthy one')}.`,
      next: person(
        staying.length >= needed
          ? 'Fix the other control planes first.'
          : `Stop the whole cluster instead: ${proxOps('shutdown')}\nAfterwards, start it again: ${proxOps('start')}`,
      ),
    }),
  ];
}

/**
 * Every control plane but the one that leaves first must have a healthy voter, so that two are never missing at once.
 * @param away nodes of the same drained host, see `majorityFindings`.
 */
export function memberFindings(
  all: EtcdView,
  controlPlanes: string[],
  changes: ChangeForRules[],
  { away, nodes, causes }: { away: readonly string[]; nodes: Node[]; causes: Diagnosed[] },
): Finding[] {
  const [first] = changes;
  const absent = all.members.filter(({ hostname }) => away.includes(hostname));
  const view = { ...all, members: all.members.filter((member) => !absent.includes(member)) };
  // A member that was added and never started has no name yet.
  const own =
    first?.role === 'controlplane'
      ? (view.members.find(({ hostname }) => hostname === first.name) ??
        memberAt(view, first.address ?? '', first.etcdAddresses))
      : undefined;
  const excused = [first, ...changes.filter(({ action }) => action === 'add')].map((change) => change?.address);
  // A member may advertise another address than that of its node.
  const absentAt = absent.flatMap((member) => [
    ...hostsOf(member),
    ...nodes.filter(({ metadata }) => metadata.name === member.hostname).map(talosAddress),
  ]);
  const unreachable = controlPlanes
    .filter((address) => !excused.includes(address) && !absentAt.includes(address))
    .flatMap((address) =>
      view.troubles.filter((one) => one.startsWith(`${address}: `)).map((trouble) => ({ address, trouble })),
    );
  const unhealthy = view.members.flatMap((member) =>
    unhealthyMembers({ ...view, members: [member] }, own).map((found) => {
      const { trouble } = unreachable.find(({ address }) => memberAt(view, address) === member) ?? {};
      const why = trouble === undefined ? found : `${found}: it does not answer at ${trouble}`;
      return { trouble, name: member.hostname, why };
    }),
  );
  const unanswered = unreachable
    .filter(({ trouble }) => !unhealthy.some((one) => one.trouble === trouble))
    .map(({ trouble }) => ({ name: '', why: `etcd does not answer at ${trouble}` }));
  return [...unhealthy, ...unanswered].map(({ name, why }) =>
    blocker('etcd-member-unhealthy', {
      object: 'etcd',
      ...becauseOf(name, `No node is drained while ${ended(why)}`, causes),
    }),
  );
}

/** A member that does not work has the way out of its node's first cause. @param node empty if the member has no name. */
function becauseOf(
  node: string,
  message: string,
  causes: Diagnosed[],
): WithWayOut & Partial<Finding> & { message: string } {
  const first = firstCause(causes, node);
  if (!first) return { message, next: command('see why', 'health'), ...(node && { brokenNode: node }) };
  const { cause, next } = first;
  const told = cause.kind === 'etcd member down' ? message : `${message} ${first.message}`;
  return { brokenNode: node, message: told, cause, next };
}
