import { KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import { ended } from '@prox-ops/operations/runtime/words';
import type { RunLog } from '../../run/runLog';
import { messageOf } from '../../run/exit';

/**
 * Runs a step whose failure must not stop a rollout, and logs a failure as a notice, with what it leaves behind.
 * @returns false when the Kubernetes API did not answer. Skip further requests then: each waits for the client's
 * timeout.
 */
export async function bestEffort(
  log: RunLog,
  subject: string,
  step: () => Promise<unknown>,
  left?: string,
): Promise<boolean> {
  try {
    await step();
    return true;
  } catch (error) {
    log.emit({ type: 'notice', subject, message: [ended(messageOf(error)), left].filter(Boolean).join(' ') });
    return !(error instanceof KubernetesUnreachable);
  }
}
