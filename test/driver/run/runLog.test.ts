import assert from 'node:assert/strict';
import { RunLog } from '../../../driver/run/runLog';
import { temporaryFolder } from '../../tools/fakes';

describe('the event log of a run', () => {
  const folder = temporaryFolder();

  it('repeats at its end, once, what a step has left to the operator', () => {
    const log = new RunLog(folder.path, 'run-1');
    for (const line of ['uncordoned', 'left to do: run pveum', 'left to do: run pveum'])
      log.progress(`uncordon: ${line}`, 'w1');
    log.emit({ type: 'run.finished', outcome: 'done', ms: 1, exitCode: 0 });
    const last = log.events
      .slice(3)
      .map((one) => (one.type === 'notice' ? `${one.subject}: ${one.message}` : one.type));
    assert.deepEqual(last, ['w1: run pveum', 'run.finished']);
  });
});
