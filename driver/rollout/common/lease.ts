import { readLeaseRecord, type RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { connectKubernetes } from '../../engine/access/access';
import { kubernetesIn, type RolloutContext } from '../../plan/rolloutContext';
import { Blocked } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import type { ReadableStack } from '../../engine/state/directRead';
import { isActive } from '../../engine/access/ports';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { withNext } from '@prox-ops/operations/runtime/words';

/**
 * The cluster's rollout lease. Undefined before the first rollout, and also when the cluster does not answer. The lifecycle
 * step that needs the cluster then reports it better.
 */
export async function tryReadLease(stack: ReadableStack): Promise<RolloutLease | undefined> {
  return readLease(stack).catch(() => undefined);
}

/** For a decision that no step checks again. @throws Blocked if the cluster does not answer. */
export async function readLease(stack: ReadableStack): Promise<RolloutLease | undefined> {
  try {
    const config = await stackConfig(stack);
    return await readLeaseRecord(await connectKubernetes(stack, config), config.rollout.leaseNamespace);
  } catch (error) {
    throw new Blocked(
      `It is not known what an earlier run has left, because the rollout lease could not be read (${messageOf(error)}). Try again when the Kubernetes API answers.`,
    );
  }
}

/** The rollout lease when the plan was made. Undefined also when the cluster did not answer. */
export function leaseIn(context: Pick<RolloutContext, 'snapshot'>): RolloutLease | undefined {
  return kubernetesIn(context)?.lease;
}

/** A run. A plan has no id. */
export interface Asker {
  stack: Stack;
  runId?: string | undefined;
}

/** Whether another run is at work. */
export function isOtherRunActive({ stack, runId }: Asker, lease: RolloutLease | undefined): boolean {
  return lease?.run !== runId && isActive(stack, lease);
}

/** @param read with the default, false also when the cluster does not answer. */
export async function isLeaseHeldByAnotherRun(
  { stack, runId }: { stack: ReadableStack; runId: string },
  read = tryReadLease,
): Promise<boolean> {
  const lease = await read(stack);
  return lease !== undefined && lease.holder !== '' && lease.run !== runId;
}

/** Only its owner knows when the work on a host is done. @throws CommandError while one is drained. */
export function refuseDrainedHost(lease: RolloutLease | undefined): void {
  if (lease?.host === undefined) return;
  throw new Blocked(withNext(`Host ${lease.host} is drained.`, proxOps(`host resume ${lease.host}`), ' '));
}
