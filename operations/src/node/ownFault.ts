import { TalosError } from '../clients/talos.js';
import { isOutside, readUnmetCondition, readSystemPods } from '../diagnosis/unmetCondition.js';
import { recordProgress } from '../lease/rolloutLease.js';
import { onError } from '../runtime/errors.js';
import { Refusal } from '../runtime/findings/refusal.js';
import { FIX } from '../runtime/findings/remedy.js';
import { WaitTimeout } from '../runtime/time/waiting.js';
import { type Step, waitFor } from '../step/step.js';
import type { Pod } from '../clients/kubernetesObjects.js';
import { ClusterView } from '../cluster/view.js';
import type { Finding } from '../runtime/findings/finding.js';
import { findEarlierFailure, UNREACHABLE } from './earlierFailures.js';

/** The only evidence that allows an automatic rollback. */
export interface NewFailure {
  is: 'new failure';
  symptom: string;
}

interface Explained {
  is: 'explained';
  /** In sentences. */
  why: string;
}

export type RollbackEvidence = NewFailure | Explained | { is: 'none' };

/** What a step has recorded with `blame`. */
export function recordedFailure({ fault }: { fault?: string } = {}): RollbackEvidence {
  return fault ? { is: 'new failure', symptom: fault } : { is: 'none' };
}

/*
 * A rollback costs another reboot or VM, and keeps the node on its old release. So it needs a failure that the cluster did not have
 * before the change. Whatever would stop the previous release just the same is no such failure, but only a present fact shows that.
 */

/**
 * Call when a changed node has failed. Records a new failure in the lease, which allows a rollback.
 * @param problems what the health checks have found on the node. @returns the failure, with the advice to roll back or why not.
 */
export async function blame(
  step: Step,
  failure: Refusal,
  symptom = failure.reason,
  problems: readonly Finding[] = [],
): Promise<Refusal> {
  const { findings, afterwards } = failure.orAdvising({ fix: FIX });
  const outside = await judgeFailure(step, symptom);
  const earlier = outside.is === 'new failure' ? await findEarlierFailure(step, problems) : undefined;
  const evidence = earlier === undefined ? outside : oldFailure(earlier);
  if (evidence.is === 'new failure') {
    await recordProgress(step, { fault: evidence.symptom });
    return new Refusal(findings, afterwards && { ...afterwards, or: 'roll back' });
  }
  const explained = findings.map((one) => ({ ...one, message: `${one.message} ${evidence.why}` }));
  return new Refusal(explained, afterwards && { ...afterwards, or: undefined, note: 'A rollback would not help' });
}

function oldFailure(name: string): Explained {
  return { is: 'explained', why: `The cluster had this failure before the change, for ${name}.` };
}

/** Asks what outside the node explains its failure. Needs no lease. */
export async function judgeFailure(step: Step, symptom: string): Promise<NewFailure | Explained> {
  const why = await findOutsideCause(step, symptom);
  return why === undefined ? { is: 'new failure', symptom } : { is: 'explained', why };
}

async function findOutsideCause(step: Step, symptom: string): Promise<string | undefined> {
  const { session, node } = step;
  if (!(await answers(step, node.address))) return whyNotAlone(step);
  const view = ClusterView.of(step);
  const pods = async (): Promise<Pod['status'][]> =>
    readSystemPods(view, node, !(await view.apiTrouble(view.controlPlanes)));
  const condition = await readUnmetCondition(session.talos, node.address, { pods });
  if (isOutside(condition)) return `${condition.message} ${condition.advice}`;
  const lacksImage = condition === undefined && /ImagePullBackOff|ErrImagePull/.test(symptom);
  return lacksImage ? 'The machine cannot pull an image. Check that it reaches the registry.' : undefined;
}

/** Seconds. A machine restarts its Talos API when it gets its configuration. */
const RESTARTS_WITHIN = 120;

/**
 * For a machine without a configuration, for which no step waits. It has failed if it stays unreachable, while its VM runs and
 * the others answer. @param failedBefore from the lease.
 */
export async function judgeUnconfigured(step: Step, failedBefore: readonly string[] = []): Promise<RollbackEvidence> {
  if (!(await staysUnreachableAlone(step))) return { is: 'none' };
  if (failedBefore.includes(UNREACHABLE)) return oldFailure(UNREACHABLE);
  return { is: 'new failure', symptom: 'its Talos API does not answer' };
}

async function staysUnreachableAlone(step: Step): Promise<boolean> {
  const look = async (): Promise<{ done: boolean } | { waiting: string }> => {
    const isExplained = (await answers(step, step.node.address)) || (await whyNotAlone(step)) !== undefined;
    return isExplained ? { done: false } : { waiting: 'its Talos API does not answer' };
  };
  return waitFor(step, { timeout: RESTARTS_WITHIN, look }).catch(onError([WaitTimeout], () => true));
}

/** Undefined if only this machine is unreachable, and its VM runs. */
async function whyNotAlone(step: Step): Promise<string | undefined> {
  const { session, node, inputs } = step;
  const others = inputs.access.controlPlanes.filter((address) => address !== node.address);
  const reached = await Promise.all(others.map((address) => answers(step, address)));
  const unreachable = others.find((_, index) => !reached[index]);
  if (unreachable !== undefined)
    return `The control plane at ${unreachable} does not answer either. Check the network between this computer and the nodes.`;
  if (node.metal) return undefined;
  const isOff = await session.proxmox.isOff(node.vmId).catch(() => undefined);
  if (isOff === undefined) return `Proxmox does not say whether VM ${node.vmId} runs. Check that ${node.host} is up.`;
  return isOff ? `VM ${node.vmId} is off.` : undefined;
}

/** A machine without a configuration answers with a certificate that is not the cluster's. */
function answers({ session }: Step, address: string): Promise<boolean> {
  const isForeign = (error: unknown): boolean => error instanceof TalosError && error.trouble === 'foreign';
  return session.talos.machineStatus(address).then(() => true, isForeign);
}
