import assert from 'node:assert/strict';
import { RunLog } from '../../../driver/run/runLog';
import { Blocked, CommandError, shownText } from '../../../driver/run/exit';
import { withFinishedEvent } from '../../../driver/run/session';
import { temporaryFolder } from '../../tools/fakes';

describe('the event log of a run', () => {
  const folder = temporaryFolder();

  it('does not let a refusal deny what the run has changed before it', async () => {
    const log = new RunLog(folder.path, 'run-1');
    const nodeStarted = (node: string) => log.emit({ type: 'node.started', node, to: 'v1.13.1', index: 1, of: 2 });
    const ending = () => withFinishedEvent(log, () => Promise.reject(new Blocked('w2 is locked.'))).catch(shownText);
    nodeStarted('w1');
    log.emit({ type: 'node.finished', node: 'w1', outcome: 'refused', ms: 1 });
    assert.equal(await ending(), 'w2 is locked.\nNothing was changed.');
    assert.match(JSON.stringify(log.events.at(-1)), /run\.finished.*Nothing was changed/);
    // A node that is drained, but not finished, is a change, too.
    nodeStarted('w1');
    assert.equal(await ending(), 'w2 is locked.\nNothing more was changed.');
    log.emit({ type: 'node.finished', node: 'w1', outcome: 'replaced', ms: 1 });
    assert.equal(await ending(), 'w2 is locked.\nNothing more was changed.');
  });

  it('counts a program that Ctrl-C has ended as a stop, but keeps an error that has its own exit code', async () => {
    const end = (error: Error, log = new RunLog(folder.path, 'run-2')) => {
      log.emit({ type: 'run.interrupted', message: 'Stopping.' });
      return withFinishedEvent(log, () => Promise.reject(error));
    };
    const log = new RunLog(folder.path, 'run-1');
    assert.equal(await end(new Error('context canceled'), log), 130);
    assert.match(JSON.stringify(log.events.at(-1)), /"stopped".*same command.*context canceled/);
    await assert.rejects(end(new CommandError('w1 is down', 4)), { exitCode: 4 });
  });

  it('repeats at its end, once, what a step has left to the operator', () => {
    const log = new RunLog(folder.path, 'run-1');
    log.report({ node: 'w1', step: 'uncordon', text: 'the pod says: left to do: nothing' });
    for (const node of ['w1', 'w2']) log.report({ node, step: 'uncordon', text: 'run pveum', kind: 'left to do' });
    log.emit({ type: 'run.finished', outcome: 'done', ms: 1, exitCode: 0 });
    const last = log.events
      .slice(3)
      .map((one) => (one.type === 'notice' ? `${one.subject}: ${one.message}` : one.type));
    assert.deepEqual(last, ['w1: run pveum', 'run.finished']);
  });
});
