import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { realReport } from '@prox-ops/operations/step/step';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { PhaseTracker } from '../../../driver/rollout/node/phaseTracker';
import { RunLog } from '../../../driver/run/runLog';
import { plainView } from '../../../driver/show/live';
import { folders } from '../../support/typed-stacks';

describe('the step log', () => {
  const folder = folders();
  let log: RunLog;
  let lines: string[];

  beforeEach(() => {
    mock.timers.enable({ apis: ['setTimeout'] });
    lines = [];
    log = new RunLog(folder({}), 'run');
    plainView(log, { write: (text: string) => lines.push(text.slice(9, -1)) } as never);
  });
  afterEach(() => mock.timers.reset());

  /** The way of a line from a step in the engine to the driver. */
  function step(...line: Parameters<typeof realReport>): void {
    const write = mock.method(process.stdout, 'write', () => true);
    realReport(...line);
    const message = String(write.mock.calls[0]?.arguments[0]);
    write.mock.restore();
    new PhaseTracker('w1', log).add({ diagnosticEvent: { severity: 'info', message } } as EngineEvent);
  }

  it('leaves routine and short waits to the event log', () => {
    step('[w1] drain: cordoned', 'routine');
    step('[w1] drain: waiting: 1 pod left', 'wait');
    step('[w1] drain: the node is drained');
    log.emit({ type: 'phase.finished', node: 'w1', phase: 'drain', ms: 900 });
    log.emit({ type: 'phase.finished', node: 'w1', phase: 'delete VM', ms: 300 });
    mock.timers.tick(60_000);
    assert.deepEqual(lines, ['w1: drain: the node is drained', 'w1: its VM was deleted after 0.3s']);
    assert.equal(log.events.length, 5);
  });

  it('shows the latest reason of a wait that lasts, also while the reason or another node keeps changing', () => {
    for (const left of [3, 2, 1]) {
      step(`[w1] drain: waiting: ${left} left`, 'wait');
      step('[w2] drain: cordoned', 'routine');
      mock.timers.tick(2000);
    }
    assert.deepEqual(lines, ['w1: drain: waiting: 1 left']);
  });
});
