import { isUnreachable } from '../cluster/unreachableNodes.js';
import { isRecordedAsSafe } from '../dataDisk/custody.js';
import {
  type Evidence,
  isSome,
  newVm,
  planOfNewVm,
  stopAndReplace,
  withEvidence,
} from '../runtime/findings/destructive.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { command, commandAfter, inSequence, onHost, person, withText } from '../runtime/findings/ways.js';
import { valueOf } from '../runtime/read.js';
import { named } from '../runtime/words.js';
import { nodeSubject } from '../workloads/accepted.js';
import { evidenceOf } from './evidence.js';
import { guestOf, kubernetesNodeOf, type NodeFacts } from './facts.js';
import { type Case, hostOf, nameOf } from './nodeCase.js';
import { fromBackups, isServing } from './quorum.js';
import { IF_NOT, withoutEvidence } from './unknownCause.js';

/** The way out for a node that runs, and does not work. Only evidence against its disk leads to a new VM. */
export function repair(about: Case): WayOut {
  const { facts, node } = about;
  const hasApi = 'value' in facts.kubernetes;
  if (node.member.isRemoved && hasApi) return removalOfBrokenNode(about);
  const evidence = evidenceAgainst(about, node);
  if (!evidence) return withoutEvidence(facts, node);
  const { name, metal } = node.member;
  if (metal) {
    const removal = `If you cannot repair it, switch it off, remove it from the stack file, and run: ${proxOps('roll')}`;
    const logs = command(`see why ${name} does not work, which has no VM to replace`, 'health', name);
    return facts.showsLogsOf === name ? person(removal) : withText(logs, removal);
  }
  const way = hasApi ? replacement(about, evidence) : withoutApi(about, evidence);
  if (evidence.is !== 'medium errors') return way;
  const check = `First check the disks of ${hostOf(about)}, because a new VM on a failing disk would fail, too.`;
  return { ...way, text: `${check}\n${way.text}` };
}

function withoutApi(about: Case, evidence: Evidence): WayOut {
  const { facts } = about;
  const lost = about.down.flatMap((one) => evidenceAgainst(about, one) ?? []);
  const later = `${withEvidence(`${evidence.node} needs a new VM`, [evidence])}. Bring the Kubernetes API back first.`;
  return (isServing(facts) ? undefined : fromBackups(facts, lost)) ?? person(later);
}

function evidenceAgainst({ found }: Case, node: NodeFacts): Evidence | undefined {
  return found.flatMap((one) => (one.node === node ? (evidenceOf(one.kind, node) ?? []) : []))[0];
}

/** The evidence against each node that has no VM, or no system disk. They return in one run. */
export function goneNodes({ found }: Case): Evidence[] {
  return found.flatMap(({ kind, node }) =>
    kind === 'vm missing' && !node.member.isRemoved ? (evidenceOf(kind, node) ?? []) : [],
  );
}

export function removal(name: string, ...flags: string[]): WayOut {
  return command('finish its removal', 'roll', '--nodes', name, ...flags);
}

/** The flags without which the other broken nodes would block the repair of this one. */
export function excusingOthers({ down }: Case, name: string): string[] {
  const others = down.map(({ member }) => member.name).filter((other) => other !== name);
  return others.length > 0 ? ['--set', `rollout.acceptMissing=${others.map(nodeSubject).join(',')}`] : [];
}

/** Its VM, if that runs while its kubelet does not report. */
function unreachableVm({ facts }: Case, { member }: NodeFacts): ReturnType<typeof guestOf> {
  const [listed, guest] = [kubernetesNodeOf(facts, member), guestOf(facts, member)];
  return listed && isUnreachable(listed) && guest?.running ? guest : undefined;
}

/** The owner has removed it from the stack file. */
function removalOfBrokenNode(about: Case): WayOut {
  const [name, guest] = [nameOf(about), unreachableVm(about, about.node)];
  const flags = excusingOthers(about, name);
  if (!guest) return removal(name, ...flags);
  const stop = onHost(`finish the removal of ${name}`, guest.host, ['qm', 'stop', guest.vmid]);
  return inSequence(stop, commandAfter('Then run', 'roll', '--nodes', name, ...flags));
}

/** Only one node can get its new VM first. */
function replacement(about: Case, own: Evidence): WayOut {
  const { facts, found, down, node } = about;
  const gone = goneNodes(about);
  if (isSome(gone)) return newVm('To give the nodes without a VM a new one first', gone);
  // No other node can leave before a control plane without a healthy member or API server, and nothing excuses that.
  const members = down.filter(
    (one) =>
      one.member.role === 'controlplane' &&
      (!valueOf(one.etcd) || found.some((it) => it.node === one && it.kind === 'api server down')),
  );
  const waits = (first: NodeFacts[], why: string): WayOut => {
    const names = named(first.map(({ member }) => member.name));
    return person(
      `${withEvidence(`${own.node} needs a new VM`, [own])}. Bring ${names} back first, because ${why}.\n${IF_NOT}`,
    );
  };
  const due = down.filter(
    (one) => one.machine && !one.member.metal && !one.member.isRemoved && evidenceAgainst(about, one),
  );
  const chosen = members[0] ?? due.find((one) => one.hasOfflineReplicas) ?? due[0] ?? node;
  const evidence = evidenceAgainst(about, chosen);
  if (!evidence || members.length > 1 || chosen.member.metal || chosen.member.isRemoved)
    return waits(
      members.filter((one) => one !== node),
      'no node is replaced while another control plane is down',
    );
  const offline = down.filter((one) => one !== chosen && one.hasOfflineReplicas);
  if (offline.length > 0) return waits(offline, 'no node is replaced while the replicas of another one are offline');
  // Its next VM gets etcd from the running one.
  if (
    chosen.member.role === 'controlplane' &&
    facts.nodes.every((one) => one === chosen || one.member.role === 'worker')
  )
    return withoutEvidence(facts, chosen);
  const flags = excusingOthers(about, evidence.node);
  if (chosen.onlyCopies?.length)
    return planOfNewVm(
      `A new VM may lose the only copy of ${named(chosen.onlyCopies)}. To see your choices`,
      evidence,
      ...flags,
    );
  const guest = unreachableVm(about, chosen);
  return guest ? stopAndReplace(evidence, guest, ...flags) : newVm(`To replace ${evidence.node}`, [evidence], ...flags);
}

/** The replicas on the data disk of one such worker would block the replacement of another. Nodes without a VM return together. */
export function removalOfEmptyVms({ facts, found, node }: Case): WayOut | undefined {
  const empty = found.filter(
    ({ kind, node: { member } }) =>
      kind === 'no configuration' &&
      member.role === 'worker' &&
      isRecordedAsSafe(member) &&
      member.vm &&
      !member.isRemoved,
  );
  const evidence = empty.flatMap((one) => evidenceOf(one.kind, one.node) ?? []);
  const isOneOfSeveral = empty.length > 1 && empty.some((one) => one.node === node);
  if (!('value' in facts.kubernetes) || !isOneOfSeveral || !isSome(evidence)) return undefined;
  const vms = named(
    empty.map(({ node: { member } }) => `VM ${member.vm?.vmId} (${member.name})`),
    Infinity,
  );
  return person(
    `Stop and remove ${vms} in Proxmox. Their data disks belong to other VMs, and stay. ` +
      newVm('Then give these nodes new VMs in one run', evidence).text,
  );
}
