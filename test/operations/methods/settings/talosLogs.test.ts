import assert from 'node:assert/strict';
import type { Step } from '../../../../operations/src/step/step';
import { NewFailures } from '../../../../operations/src/methods/settings/talosLogs';

describe('the log of an API server with new settings', () => {
  /** Shows each line as the whole log of its latest container, and looks twice. */
  async function watch(lines: string[]): Promise<void> {
    let log: string[] = [];
    const logs = (_: string, source: string) => Promise.resolve(source.includes('kube-apiserver') ? log : []);
    const step = { node: { name: 'c1', role: 'controlplane' }, session: { talos: { logs } } } as unknown as Step;
    const failures = await NewFailures.fromNow(step);
    for (const [second, line] of lines.entries()) {
      log = [`2026-01-01T00:00:0${second}Z stderr F ${line}`];
      await failures.assertNoneLasts(step);
      await failures.assertNoneLasts(step);
    }
  }

  it('ends the trial when the third container has ended', async () => {
    const end = 'Error: unknown flag: --no-such-flag';
    await watch([end, end]);
    await assert.rejects(watch([end, end, end]), /Its API server does not start/);
  });

  it('does not end it for errors that a running one logs', async () => {
    const line = "E0101 controller.go:113] loading OpenAPI spec failed, Body: Error: 'dial tcp: connection refused'";
    await assert.doesNotReject(watch([line, line, line, line]));
  });
});
