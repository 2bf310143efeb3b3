import { STORAGE_STEPS } from '../systems/steps.js';
import { TalosError } from '../clients/talos.js';
import type { EtcdMember } from '../clients/talosOutput.js';
import { holds } from '../clients/kubernetesObjects.js';
import { findingsWithout, hostsOf, readEtcd } from '../cluster/etcdView.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { expectWithin, type Step } from '../step/step.js';
import { readNode } from '../node/cordon.js';
import { tryReadEtcd, removeDeadMember } from '../etcd/etcd.js';
import { forgetKubernetesNode } from './removeNode.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';

const refusal = refusalsAbout('node');

/** A record in the cluster of a machine that no longer exists. */
export type RecordOfGoneMachine =
  | { what: 'Kubernetes node' }
  | { what: 'LINSTOR node' }
  /** `id`: hexadecimal, as talosctl has it. */
  | { what: 'etcd member'; id: string };

/**
 * Removes one such record. The caller has proved that no host has the machine; this checks that it does not answer
 * either.
 * @throws Refusal when it does: nothing was removed.
 */
export async function forgetRemembered(step: Step, remembered: RecordOfGoneMachine): Promise<void> {
  switch (remembered.what) {
    case 'Kubernetes node':
      return forgetDeadNode(step);
    case 'LINSTOR node':
      for (const { orphan } of STORAGE_STEPS) if (orphan?.what === remembered.what) await orphan.forget(step);
      return;
    case 'etcd member':
      return forgetDeadMember(step, remembered.id);
  }
}

async function forgetDeadNode(step: Step): Promise<void> {
  const node = await readNode(step);
  if (node && holds(node, 'Ready'))
    throw refusal('machine-still-runs', {
      ...aboutNode(step.node.name),
      message: `The machine of ${step.node.name} still runs: its kubelet reports it Ready.`,
    });
  await forgetKubernetesNode(step);
}

async function forgetDeadMember(step: Step, id: string): Promise<void> {
  const view = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
  const member = view.members.find((candidate) => candidate.id === id);
  if (!member) return step.report(`etcd member ${id} is already gone`);
  if (view.live.has(id))
    throw refusal('machine-still-runs', {
      object: `etcd member ${id}`,
      message: `The etcd member ${id} is not dead: it answers.`,
    });
  // This computer may have no route to the address that the member advertises.
  for (const address of new Set([...hostsOf(member), step.node.address].filter((one) => one !== '')))
    await refuseAnswer(step, member, address);
  refuseBlockers(findingsWithout(view, member));
  await removeDeadMember(step, view, member);
  await waitUntilRemoved(step, id);
  step.report(`etcd member ${id} removed`);
}

/** Another machine may have its address by now, but its own etcd must not answer there. */
async function refuseAnswer(step: Step, { id }: EtcdMember, address: string): Promise<void> {
  try {
    const status = await step.session.talos.etcdStatus(address);
    if (status.id !== id) return;
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    // No machine, or one that was never part of this cluster: not this member.
    if (error.trouble === 'unreachable' || error.trouble === 'foreign') return;
    throw refusal('machine-still-runs', {
      object: `etcd member ${id}`,
      message: `A machine of this cluster still answers at ${address} (${error.message}).`,
    });
  }
  throw refusal('machine-still-runs', {
    object: `etcd member ${id}`,
    message: `The etcd member ${id} is not dead: it answers at ${address}.`,
  });
}

/** Waits until the live members no longer list this one. Other members may be dead, too. */
async function waitUntilRemoved(step: Step, id: string): Promise<void> {
  const look = async (): Promise<PollResult<void>> => {
    const view = await tryReadEtcd(step);
    if ('waiting' in view) return view;
    return view.members.some((member) => member.id === id)
      ? { waiting: 'etcd still lists the member' }
      : { done: undefined };
  };
  const failure = `The etcd member ${id} was not removed`;
  await expectWithin(step, { failure, setting: 'rollout.etcdTimeout', timeout: step.settings.etcdTimeout, look });
}
