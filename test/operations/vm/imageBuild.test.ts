import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { assertImageExists } from '../../../operations/src/vm/staleImage';
import { VirtualClock } from '../support/virtualClock';
import { progressOf } from '../../../driver/engine/pulumi/progress';
import { printedProgress } from '../../../operations/src/runtime/contract/printedProgress';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';

describe('an image that the factory must build first', () => {
  afterEach(() => mock.restoreAll());

  /** After these statuses, the server is silent. @returns the reports of the wait. */
  async function wait(path: string, answers: (number | 'silent')[]): Promise<string[]> {
    const clock = new VirtualClock();
    mock.method(globalThis, 'fetch', async () => {
      const status = answers.shift() ?? 'silent';
      if (status !== 'silent') return new Response('the reason', { status });
      await clock.delay(25_000);
      throw new DOMException('late', 'TimeoutError');
    });
    const reports: string[] = [];
    await clock.run(
      assertImageExists(`http://127.0.0.1/${path}`, 'a', { clock, report: (text) => reports.push(text) }),
    );
    return reports;
  }

  it('is awaited, with reports that the driver finds in the output of the engine', async () => {
    const answers = ['silent' as const, 504, 'silent' as const, 200];
    const [report = ''] = await wait('image/built/v1.13.9/x.raw', answers);
    assert.deepEqual(answers, []);
    assert.match(report, /image factory to build Talos v1\.13\.9/);
    const message = `<{%reset%}>${printedProgress({ text: report }, runEnvironment({ command: { name: 'up' } }))}<{%reset%}>\n`;
    const diagnosticEvent = { message, color: 'raw', severity: 'info' } as const;
    assert.deepEqual(progressOf({ sequence: 1, timestamp: 0, diagnosticEvent }), [{ text: report }]);
  });

  it('is refused if the factory refuses it later', () =>
    assert.rejects(wait('image/refused/v1.13.9/x.raw', ['silent', 400]), /the reason/));

  it('is left to Proxmox after 20 minutes', async () => {
    assert.match((await wait('image/never/v1.13.9/x.raw', [])).at(-1) ?? '', /\(12\d\d s/);
  });

  it('is not awaited from a factory that is down', async () => {
    assert.deepEqual(await wait('image/down/v1.13.9/x.raw', [503]), []);
  });

  it('is not awaited from the server of an own image', async () => {
    assert.deepEqual(await wait('own/talos.raw', []), []);
  });
});
