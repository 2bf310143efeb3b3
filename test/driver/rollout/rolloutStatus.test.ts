import assert from 'node:assert/strict';
import { KubernetesError, KubernetesUnreachable, type Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { RolloutStatus } from '../../../driver/rollout/cluster/rolloutStatus';
import { ExitCode } from '../../../driver/run/exit';
import type { RunLog } from '../../../driver/run/runLog';

describe('driver: the end of a rollout', () => {
  /** Ends a rollout with a Kubernetes API that fails. @returns the requests, and the messages in the run's log. */
  async function endWith(error: Error): Promise<{ requests: string[]; messages: string[] }> {
    const requests: string[] = [];
    const messages: string[] = [];
    const fail = (path: string) => {
      requests.push(path);
      return Promise.reject(error);
    };
    const kubernetes = { list: fail, get: fail, patch: fail } as unknown as Kubernetes;
    const log = { emit: ({ message }: { message: string }) => messages.push(message) } as unknown as RunLog;
    const run = { runId: 'run-1', log };
    await new RolloutStatus(kubernetes, run).end({ outcome: 'stopped', exitCode: ExitCode.restored });
    return { requests, messages };
  }

  it('sends no further request once the API did not answer, because each waits for the timeout', async () => {
    const { requests, messages } = await endWith(new KubernetesUnreachable('GET /apis: ECONNREFUSED'));
    assert.equal(requests.length, 1);
    assert.deepEqual(messages, [
      'GET /apis: ECONNREFUSED. Flux may still be suspended. To resume it, run npx prox-ops roll',
    ]);
  });

  it('sends all requests when the API refuses one', async () => {
    const { requests, messages } = await endWith(new KubernetesError(403, 'Forbidden', 'no', 'GET /apis'));
    assert.equal(requests.length, 3);
    assert.equal(messages.length, 3);
  });
});
