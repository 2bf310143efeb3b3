import { LinstorUnreachable } from '../client/client.js';
import type { LinstorEntry, LinstorNode } from '../client/types.js';
import { hasFlag } from '../rules.js';
import { messageOf } from '../../../runtime/errors.js';
import { refusalsAbout } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import { expectWithin, type TimedWait, type Step } from '../../../step/step.js';
import { LINSTOR_POLL, reachTimeout, unreachable } from '../controller.js';

const refusal = refusalsAbout('storage');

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
