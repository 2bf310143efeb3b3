import { type Linstor, LinstorUnreachable } from '../client/client.js';
import type { LinstorEntry, LinstorNode } from '../client/types.js';
import { hasFlag } from '../rules.js';
import { DEFAULT_SETTINGS } from '../../../runtime/contract/settings.js';
import { messageOf, onError } from '../../../runtime/errors.js';
import { refusalsAbout, type Refusal } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import { expectWithin, waitFor, type TimedWait, type Step } from '../../../step/step.js';
import type { StorageSource } from '../../../storage/backend.js';
import { readView } from '../placement.js';

const refusal = refusalsAbout('storage');

/** LINSTOR has no events for sync progress or satellite connections, so it is polled. Milliseconds. */
export const LINSTOR_POLL = 1_000;

/** The LINSTOR controller. Undefined when the cluster has none, or, with a line of progress, when the guard is off. */
export function guardedLinstor(step: Step): Linstor | undefined {
  const { linstor } = step.session;
  if (linstor && !step.settings.linstorGuardEnabled)
    step.report('the LINSTOR guard is switched off (linstor.guardEnabled): skipped');
  return step.settings.linstorGuardEnabled ? linstor : undefined;
}

/** See `StorageSource`. @throws Refusal when the controller does not answer for `seconds`. */
export async function viewFor(step: Step, seconds = reachTimeout(step)): ReturnType<StorageSource['linstor']> {
  const linstor = guardedLinstor(step);
  if (linstor) return await callController(step, () => readView(linstor), seconds);
  return step.settings.linstorGuardEnabled ? 'unconfigured' : 'ignored';
}

/** Seconds to wait for a controller that does not answer. After that the node counts as unsafe to delete. */
function reachTimeout(step: Step): number {
  return step.settings.linstorReachTimeout ?? DEFAULT_SETTINGS.linstorReachTimeout;
}

/**
 * Calls the controller and retries while it does not answer: the drain may have just moved its pod.
 * @throws Refusal when it does not answer for `seconds`.
 */
export function callController<T>(step: Step, ask: () => Promise<T>, seconds = reachTimeout(step)): Promise<T> {
  const look = async (): Promise<PollResult<T>> => ({ done: await ask() });
  const silent = onError([LinstorUnreachable], (error) => ({ waiting: messageOf(error) }));
  return waitFor<T>(step, {
    timeout: seconds,
    every: LINSTOR_POLL,
    look: () => look().catch(silent),
    onTimeout: ({ waiting }) => {
      throw unreachable(waiting, seconds);
    },
  });
}

function unreachable(found: string, seconds: number): Refusal {
  return refusal('unreachable', {
    object: 'the LINSTOR controller',
    message: `No node is safe to delete, because the LINSTOR controller has not answered for ${seconds} s (${found}).`,
  });
}

/** Polls LINSTOR. It may not answer for a short time. @throws Refusal after the timeout. */
export function waitForLinstor<T>(step: Step, { look, ...deadline }: TimedWait<T>): Promise<T> {
  return expectWithin(step, { ...deadline, every: LINSTOR_POLL, look: toleratingNoAnswer(step, look) });
}

/** The same for a part of an evacuation, which may take hours. */
export function waitForEvacuation<T>(step: Step, failure: string, look: () => Promise<PollResult<T>>): Promise<T> {
  const timeout = step.settings.linstorEvacuationTimeout;
  return waitForLinstor(step, { failure, setting: 'linstor.evacuationTimeout', timeout, endsAfterCtrlC: true, look });
}

/** For one wait. The result throws Refusal when the controller has not answered for the reach timeout. */
function toleratingNoAnswer<T>(step: Step, look: () => Promise<PollResult<T>>): () => Promise<PollResult<T>> {
  const { clock } = step.ctx;
  let since: number | undefined;
  return async () => {
    try {
      const found = await look();
      since = undefined;
      return found;
    } catch (error) {
      if (!(error instanceof LinstorUnreachable)) throw error;
      since ??= clock.elapsed();
      const limit = reachTimeout(step);
      if (clock.elapsed() - since >= limit * 1000) throw unreachable(messageOf(error), limit);
      return { waiting: 'the LINSTOR controller does not answer' };
    }
  };
}

export function errorsOf(entries: LinstorEntry[]): LinstorEntry[] {
  return entries.filter(({ severity }) => severity === 'error');
}

/**
 * @throws Refusal for a node that LINSTOR has evicted: its replicas are inactive until an operator restores
 * it.
 */
export function refuseEvicted(node: LinstorNode): void {
  if (!hasFlag(node, 'EVICTED')) return;
  const fix = `find out why, then run: linstor node restore ${node.name}`;
  const message = `LINSTOR has evicted the node ${node.name} (flags ${node.flags?.join(', ')}), so its replicas are inactive.`;
  throw refusal('linstor-satellite-flagged', { ...aboutNode(node.name), message, remedy: { fix } });
}
