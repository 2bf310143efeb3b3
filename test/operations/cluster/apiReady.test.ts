import assert from 'node:assert/strict';
import { awaitApi } from '../../../operations/src/cluster/apiReady';
import { VirtualClock } from '../support/virtualClock';

describe('the Kubernetes API of a new cluster', () => {
  it('is awaited, with one line of progress', async () => {
    const clock = new VirtualClock();
    const lines: string[] = [];
    const start = clock.now();
    const probe = () => Promise.resolve(clock.now() - start < 45_000 ? 'no answer from 10.0.0.9:6443' : undefined);
    await clock.run(awaitApi(probe, { clock, timeout: 600, report: (line) => void lines.push(line) }));
    assert.deepEqual(lines, ['waiting for the Kubernetes API: no answer from 10.0.0.9:6443']);
    assert.ok(clock.now() - start < 50_000);
  });

  it('causes an error with the next command if it never answers', async () => {
    const clock = new VirtualClock();
    const waiting = awaitApi(() => Promise.resolve('not ready: etcd'), { clock, timeout: 60, report: () => undefined });
    await assert.rejects(clock.run(waiting), /60 s \(rollout\.nodeReadyTimeout\): not ready: etcd.*talosctl services/);
  });
});
