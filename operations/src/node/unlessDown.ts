import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import { holds } from '../clients/kubernetesObjects.js';
import { findNodeVm } from '../deletion/nodeVm.js';
import { messageOf } from '../runtime/errors.js';
import { howToAccept, proxOps } from '../runtime/findings/remedy.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { Step } from '../step/step.js';
import { isAcceptedMissing, subjectOn } from '../workloads/accepted.js';
import { readNode } from './cordon.js';
import { ownRecord } from '../lease/rolloutLease.js';

const refusal = refusalsAbout('reachability');

/*
 * A read that fails says nothing about a machine. But a dead machine must remain replaceable. So a decision does without
 * the answer of Talos only if someone else says that the machine is down: Kubernetes, Proxmox, the lease or its owner.
 */

export interface AskedMachine {
  name: string;
  isDown: () => Promise<boolean>;
}

/** The entry of `rollout.acceptMissing` that lets a node be changed although it could not be read. */
export function unreachableNodeSubject(node: string): string {
  return subjectOn(node, 'answers');
}

/** Repeats a failed read of Talos once: a busy machine may miss the timeout. */
export function withRetry<T>(read: () => Promise<T>): Promise<T> {
  return read().catch(read);
}

/**
 * @param question completes "did not say". @returns undefined only for a machine that is down.
 * @throws Refusal if any other machine does not answer.
 */
export async function unlessDown<T>(
  { name, isDown }: AskedMachine,
  question: string,
  read: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await withRetry(read);
  } catch (error) {
    if (await isDown().catch(() => false)) return undefined;
    // Some reads also ask Kubernetes. Its failure is no reason to give up the machine.
    if (error instanceof KubernetesUnreachable || error instanceof KubernetesError)
      throw refusal('check-unanswered', {
        ...aboutNode(name),
        message: `${name} cannot be changed now, because Kubernetes did not say ${question} (${error.message}).`,
        remedy: `find out why with ${proxOps('status')}`,
      });
    throw refusal('check-unanswered', {
      ...aboutNode(name),
      message: `${name} is not known to be down, but its Talos API did not say ${question} (${messageOf(error)}).`,
      remedy: `try again when it answers. To treat the machine as dead: ${howToAccept([unreachableNodeSubject(name)])}`,
    });
  }
}

export function askedMachineOfStep(step: Step): AskedMachine {
  const { node, session, settings } = step;
  const isDown = async (): Promise<boolean> => {
    if (isAcceptedMissing(unreachableNodeSubject(node.name), settings)) return true;
    const found = await readNode(step);
    if (!found || !holds(found, 'Ready')) return true;
    // Kubernetes needs up to a minute to notice. After our own shutdown, a new VM without a configuration may run by then.
    const { dataDisk } = (await ownRecord(step)) ?? {};
    if (dataDisk && dataDisk.boot === undefined) return true;
    if (node.metal) return false;
    return !(await findNodeVm(session.proxmox, node, step.inputs.access.owner)) || session.proxmox.isOff(node.vmId);
  };
  return { name: node.name, isDown };
}
