import { type Linstor, LinstorUnreachable } from './client/client.js';
import { DEFAULT_SETTINGS } from '../../runtime/contract/settings.js';
import { messageOf, onError } from '../../runtime/errors.js';
import { refusalsAbout, type Refusal } from '../../runtime/findings/refusal.js';
import type { PollResult } from '../../runtime/time/waiting.js';
import { waitFor, type Step } from '../../step/step.js';
import type { StorageSource } from '../../storage/backend.js';
import { type LinstorView, readView } from './placement.js';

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

/** Seconds to wait for a controller that does not answer. After that the node counts as unsafe to delete. */
export function reachTimeout(step: Step): number {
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

export function unreachable(found: string, seconds: number): Refusal {
  return refusal('unreachable', {
    object: 'the LINSTOR controller',
    message: `No node is safe to delete, because the LINSTOR controller has not answered for ${seconds} s (${found}).`,
  });
}

/**
 * Asks the controller as `ApiUse` says.
 * @returns `ignored` if LINSTOR is left out, and `unconfigured` if the stack file has no section for it.
 */
export async function askController({
  view,
  apiUse,
}: StorageSource): Promise<LinstorView | 'ignored' | 'unconfigured'> {
  const { linstor } = view.session;
  switch (apiUse.by) {
    case 'no one':
      return 'ignored';
    case 'diagnosis':
      return linstor ? view.once(readView, linstor) : 'ignored';
    case 'plan':
      if (!apiUse.settings.linstorGuardEnabled) return 'ignored';
      return linstor ? view.once(readView, linstor).catch(() => 'ignored' as const) : 'unconfigured';
    case 'step': {
      const { step, patience } = apiUse;
      const guarded = guardedLinstor(step);
      if (guarded) return callController(step, () => readView(guarded), patience);
      return step.settings.linstorGuardEnabled ? 'unconfigured' : 'ignored';
    }
  }
}
