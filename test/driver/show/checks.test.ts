import assert from 'node:assert/strict';
import { checksText } from '../../../driver/show/checks';
import { podsCheck } from '../../../operations/src/checks/pods';
import { skipped, type Check } from '../../../operations/src/cluster/check';
import { runChecks } from '../../../operations/src/checks/runner';
import { LivedIn } from '../../operations/storage/livedIn';

describe('the results of checks', () => {
  it('have each problem once, as a sentence on its own line, and pad no line to the longest one', async () => {
    const home = new LivedIn();
    const status = { containerStatuses: [{ name: 'x', state: { waiting: { reason: 'CrashLoopBackOff' } } }] };
    for (const name of ['db', 'web']) home.world.pod(name, 'w1', { status });
    const checks: Check[] = [
      podsCheck,
      { id: 'gpu', describe: '', how: 'Nodes', run: () => Promise.resolve(skipped('no GPU')) },
      { id: 'slow', describe: '', how: 'a request', run: () => Promise.reject(new Error('no answer')) },
    ];
    const report = await home.world.clock.run(runChecks(await home.context(), checks));
    assert.deepEqual(checksText(report, true).split('\n'), [
      '✗ pods  The pod default/db does not start (CrashLoopBackOff).',
      '        The pod default/web does not start (CrashLoopBackOff).',
      `        Source: ${podsCheck.how}`,
      '- gpu   skipped: no GPU',
      "✗ slow  The check 'slow' could not finish: no answer.",
      '        Source: a request',
      '',
      '0 of 2 checks passed.',
    ]);
  });
});
