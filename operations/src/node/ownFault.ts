import { TalosError } from '../clients/talos.js';
import { isOutside, readUnmetCondition } from '../diagnosis/unmetCondition.js';
import { recordProgress } from '../lease/rolloutLease.js';
import { onError } from '../runtime/errors.js';
import { Refusal } from '../runtime/findings/refusal.js';
import { FIX, type Afterwards } from '../runtime/findings/remedy.js';
import { WaitTimeout } from '../runtime/time/waiting.js';
import { type Step, waitFor } from '../step/step.js';

/*
 * A rollback costs another reboot or VM, and keeps the node on its old release. So it needs evidence that the new release is at
 * fault. Whatever would stop the previous release just the same is no such evidence.
 */

/**
 * Call when a changed node has failed. Records that in the lease as its fault, which allows a rollback, unless something
 * outside the node explains it. @returns the failure, with that explanation or with the advice to roll back.
 */
export async function blame(step: Step, failure: Refusal, fault = failure.reason): Promise<Refusal> {
  const { findings, afterwards } = failure.orAdvising({ fix: FIX });
  const outside = await findOutsideCause(step, fault);
  if (outside === undefined) await recordProgress(step, { fault });
  const advice: Afterwards =
    outside === undefined ? { or: 'roll back' } : { or: undefined, note: 'A rollback would not help' };
  const explained = findings.map((one) =>
    outside === undefined ? one : { ...one, message: `${one.message} ${outside}` },
  );
  return new Refusal(explained, afterwards && { ...afterwards, ...advice });
}

/** @returns in sentences, what outside the node explains its failure. Undefined: nothing does. */
export async function findOutsideCause(step: Step, fault = ''): Promise<string | undefined> {
  const { session, node } = step;
  if (!(await answers(step, node.address))) return whyNotAlone(step);
  const condition = await readUnmetCondition(session.talos, node.address);
  if (isOutside(condition)) return `${condition.message} ${condition.advice}`;
  const lacksImage = condition === undefined && /ImagePullBackOff|ErrImagePull/.test(fault);
  return lacksImage ? 'The machine cannot pull an image. Check that it reaches the registry.' : undefined;
}

/** Seconds. A machine restarts its Talos API when it gets its configuration. */
const RESTARTS_WITHIN = 120;

/** Whether the machine stays unreachable, while its VM runs and the others answer. No step waits for a machine without a configuration. */
export async function staysUnreachableAlone(step: Step): Promise<boolean> {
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
