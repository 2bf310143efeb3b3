import { readEtcdState } from '../clients/etcdState.js';
import { TalosError } from '../clients/talos.js';
import type { EtcdMember } from '../clients/talosOutput.js';
import { forgetProof, writeTo } from '../clients/talosWrites.js';
import { type Node } from '../clients/kubernetesObjects.js';
import { ownMachine, machineOfNode } from '../node/ownMachine.js';
import { onError } from '../runtime/errors.js';
import { refusalsAbout, refuseBlockers, Refusal } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { RemainingWork, PollResult, WaitTimeout } from '../runtime/time/waiting.js';
import { expectWithin, waitFor, type Step } from '../step/step.js';
import {
  findingsDuringReboot,
  findingsWithout,
  isHealthy,
  isOnlyMember,
  memberOf,
  readEtcd,
  unhealthyMembers,
  type EtcdView,
} from '../cluster/etcdView.js';
import { awaitApiServer, stopApiServer } from '../node/apiServer.js';
import { assertEtcdCanSpare, otherControlPlanes } from './onlyControlPlane.js';
import { rebootMachine } from '../node/reboots.js';
import { restartStalePods } from './staleWatchers.js';
import { saveAndHandOver, saveIfEtcdAnswers } from './beforeChange.js';
import { fenced } from '../lease/rolloutLease.js';
import { blame } from '../node/ownFault.js';
import { ended } from '../runtime/words.js';
import { serviceStates } from '../cluster/timeoutReasons.js';

const refusal = refusalsAbout('etcd');

/**
 * Removes the node from etcd: takes a snapshot, moves the VIP, checks the quorum, moves the leadership, then waits until
 * no member lists it.
 */
export async function leaveEtcd(step: Step): Promise<void> {
  if (step.node.role !== 'controlplane')
    return step.report('the node is not a control plane, so it has no etcd member', 'routine');
  const before = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
  const member = memberOf(before, step.node);
  if (!member) {
    step.report('the node has no etcd member');
    await saveIfEtcdAnswers(step, { isRecovery: true });
    await removeGoneMembers(step, before);
    return waitUntilHealthyWithout(step, undefined);
  }
  assertEtcdCanSpare(step, before, member);
  if (isOnlyMember(before, member))
    return step.report(
      'it is the only etcd member, so it stays until the VM is deleted, and is restored on the next VM',
    );
  const view = await afterHandOver(step, before);
  refuseBlockers(findingsWithout(view, member));
  await removeMember(step, view, member);
  await removeGoneMembers(step, view);
  await waitUntilHealthyWithout(step, member);
  step.report('left etcd; the other members are healthy');
}

/** Before a control plane reboots and keeps its member: takes a snapshot, checks the quorum, moves VIP and leadership. */
export async function etcdCanSpare(step: Step): Promise<void> {
  if (step.node.role !== 'controlplane')
    return step.report('the node is not a control plane, so it has no etcd member', 'routine');
  const before = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
  const member = memberOf(before, step.node);
  refuseBlockers(findingsDuringReboot(before, member));
  if (!member) {
    step.report('the node has no etcd member');
    return saveIfEtcdAnswers(step, { isRecovery: true });
  }
  const view = await afterHandOver(step, before);
  refuseBlockers(findingsDuringReboot(view, member));
  if (isOnlyMember(view, member))
    return step.report('it is the only etcd member, so the Kubernetes API does not answer until the machine is back');
  const own = view.live.get(member.id);
  if (own) await requestChange(step, writeTo(memberMachine(step, own.address), 'etcdForfeitLeadership'));
}

/** Takes a snapshot and moves the VIP. @returns etcd after that: it may take minutes, so check the quorum again. */
async function afterHandOver(step: Step, view: EtcdView): Promise<EtcdView> {
  await saveAndHandOver(step, view);
  return readEtcd(step.session.talos, step.inputs.access.controlPlanes);
}

/**
 * A live member leaves; a dead one is removed by its id. The member list shows whether it worked, not the answer to the
 * call.
 */
async function removeMember(step: Step, view: EtcdView, member: EtcdMember): Promise<void> {
  const own = view.live.get(member.id);
  if (!own) return removeDeadMember(step, view, member);
  const machine = memberMachine(step, own.address);
  await requestChange(step, writeTo(machine, 'etcdForfeitLeadership'));
  await stopApiServer(step);
  await requestChange(step, writeTo(machine, 'etcdLeave'));
}

/** etcd accepts no new member while another one is unreachable, so control planes that were lost together leave together. */
async function removeGoneMembers(step: Step, view: EtcdView): Promise<void> {
  const { goneNodes = [] } = step.settings;
  if (!goneNodes.includes(step.node.name)) return;
  for (const member of view.members)
    if (member.hostname !== step.node.name && goneNodes.includes(member.hostname) && !view.live.has(member.id))
      await removeDeadMember(step, view, member);
}

/** @param address where its member has answered. */
function memberMachine(step: Step, address: string): ReturnType<typeof ownMachine> {
  return ownMachine(step, fenced, { ...step.node, address });
}

/** A member that leaves may stop before it answers. The other members show whether it left. */
function requestChange(step: Step, write: Promise<void>): Promise<void> {
  return write.catch(onError([TalosError], ({ message }) => step.report(`talosctl ended with: ${message}`)));
}

/**
 * Removes a member by its id, through a healthy one. `memberOf` has checked that its name and address are this node's.
 */
export async function removeDeadMember(step: Step, view: EtcdView, member: EtcdMember): Promise<void> {
  const nodes = (await step.session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  const [via] = view.members
    .filter((other) => other.id !== member.id && isHealthy(view, other))
    .flatMap(({ id, hostname }) => {
      const [node, live] = [nodes.find(({ metadata }) => metadata.name === hostname), view.live.get(id)];
      return node && live ? machineOfNode(node, live.address) : [];
    });
  if (via === undefined)
    throw refusal('etcd-member-unhealthy', {
      object: 'etcd',
      message: 'The dead etcd member cannot be removed, because no other member is healthy and has a Node.',
    });
  const isOwn = [step.node.name, ''].includes(member.hostname);
  const whose = isOwn ? 'its etcd member' : `the etcd member of ${member.hostname}`;
  step.report(`${whose} does not answer: removing member ${member.id}`);
  forgetProof(step.session.talos, via);
  await requestChange(step, writeTo(ownMachine(step, fenced, via), 'etcdRemoveMember', member.id));
}

/** Waits until the member is no longer listed and all others are healthy. @throws Refusal with what is not. */
export async function waitUntilHealthyWithout(step: Step, member: EtcdMember | undefined): Promise<void> {
  const look = async (): Promise<PollResult<void>> => {
    const view = await tryReadEtcd(step, otherControlPlanes(step.inputs));
    if ('waiting' in view) return view;
    if (member && view.members.some(({ id }) => id === member.id)) return { waiting: 'etcd still lists its member' };
    const wrong = unhealthyMembers(view);
    return wrong.length === 0 ? { done: undefined } : { waiting: wrong.join('; ') };
  };
  const failure = 'etcd did not become healthy without this node';
  await expectWithin(step, { failure, setting: 'rollout.etcdTimeout', timeout: step.settings.etcdTimeout, look });
}

/** Waits until the node's member is a healthy voter, and its API server is ready. */
export async function rejoinEtcd(step: Step, pendingRestore: boolean): Promise<Record<string, string>> {
  if (step.node.role !== 'controlplane') return { etcd: 'not a control plane' };
  // A node that is restored on its old machine, while it is still drained.
  if (pendingRestore && (await hasLeftEtcd(step))) {
    step.report('its etcd member has left: rebooting the machine, so that it joins again');
    await rebootMachine(step, step.settings.rebootMode);
  }
  const joined = await awaitVoter(step, pendingRestore);
  await awaitApiServer(step, pendingRestore);
  if (pendingRestore) await restartStalePods(step);
  return joined;
}

/** Talos promotes a learner only during the boot that added it. After a reboot it never votes, or since 1.15 starts over. */
export async function mayBeLearner(step: Step): Promise<boolean> {
  if (step.node.role !== 'controlplane') return false;
  const view = await tryReadEtcd(step);
  if ('waiting' in view) return otherControlPlanes(step.inputs).length > 0;
  return memberOf(view, step.node)?.learner === true;
}

/** It must also have caught up with the others. */
async function awaitVoter(step: Step, pendingRestore: boolean): Promise<Record<string, string>> {
  let target: number | undefined;
  let learnerTarget: number | undefined;
  const look = async (): Promise<PollResult<Record<string, string>>> => {
    const view = await tryReadEtcd(step);
    if ('waiting' in view) return view;
    const member = memberOf(view, step.node);
    const explain = (): Promise<string[]> => serviceStates(step.session.talos, step.node.address, ['etcd']);
    if (!member) return { waiting: 'etcd does not list its member yet', explain };
    const newest = Math.max(...[...view.live.values()].map(({ status }) => status.raftIndex));
    if (member.learner) {
      const left = await leftToLearn(step, (learnerTarget ??= newest));
      return { waiting: 'its etcd member is still a learner', left };
    }
    if (!isHealthy(view, member)) return { waiting: 'its etcd member is not healthy yet', explain };
    target ??= newest;
    const applied = view.live.get(member.id)?.status.raftAppliedIndex ?? 0;
    if (applied < target)
      return {
        waiting: `its etcd member is catching up (${applied} of ${target})`,
        left: { entries: target - applied },
      };
    return { done: { etcd: `voter ${member.id}` } };
  };
  const onTimeout = async ({ waiting, seconds }: WaitTimeout): Promise<never> => {
    const message = `Its etcd member was not a healthy voter within ${seconds} s (rollout.etcdTimeout): ${ended(waiting)}`;
    const failure = refusal('etcd-member-unhealthy', { ...aboutNode(step.node.name), message });
    throw pendingRestore && (await areOthersHealthy(step)) ? await blame(step, failure, waiting) : failure;
  };
  return waitFor(step, { timeout: step.settings.etcdTimeout, look, onTimeout });
}

/** A learner lists no members, so `readEtcd` leaves its status out. */
async function leftToLearn({ session, node }: Step, target: number): Promise<RemainingWork | undefined> {
  const status = await session.talos.etcdStatus(node.address).catch(() => undefined);
  return status && { learner: Math.max(0, target - status.raftAppliedIndex) };
}

/** Without a healthy etcd no member can join. Then it is not the fault of the node, which must not be rolled back for it. */
async function areOthersHealthy(step: Step): Promise<boolean> {
  const view = await tryReadEtcd(step);
  if ('waiting' in view) return false;
  const own = view.members.find(({ hostname }) => hostname === step.node.name);
  return unhealthyMembers(view, own).length === 0;
}

/**
 * Whether the node's member has left: its etcd is stopped and has no data, and joins again only after a reboot. A node
 * that is joining has no member either, but its etcd is not stopped.
 */
export async function hasLeftEtcd(step: Step): Promise<boolean> {
  const { session, node } = step;
  if (node.role !== 'controlplane') return false;
  // If the Talos API does not answer, etcd counts as not stopped.
  const state = await readEtcdState(session.talos, node.address).catch(onError([TalosError], () => undefined));
  if (state?.phase !== 'left' && state?.phase !== 'stopped') return false;
  const view = await tryReadEtcd(step, otherControlPlanes(step.inputs));
  return !('waiting' in view || memberOf(view, node));
}

/** While members join and leave, control planes may briefly disagree or not answer: that is waited for. */
export async function tryReadEtcd(
  step: Step,
  addresses = step.inputs.access.controlPlanes,
): Promise<EtcdView | { waiting: string }> {
  try {
    const { address, etcdAddresses = [] } = step.node;
    return await readEtcd(step.session.talos, addresses, [address, ...etcdAddresses]);
  } catch (error) {
    if (error instanceof Refusal) return { waiting: error.findings[0]?.found ?? error.reason };
    throw error;
  }
}
