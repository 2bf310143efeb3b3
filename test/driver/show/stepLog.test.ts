import assert from 'node:assert/strict';
import { mock } from 'node:test';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { PhaseTracker } from '../../../driver/rollout/node/phaseTracker';
import { RunLog } from '../../../driver/run/runLog';
import { plainView } from '../../../driver/show/live';
import { folders } from '../../support/typed-stacks';
import { printedProgress } from '@prox-ops/operations/runtime/contract/printedProgress';
import type { ProgressKind } from '@prox-ops/operations/runtime/contract/progress';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';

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
  function step(node: string, text: string, kind?: ProgressKind): void {
    const printed = printedProgress({ node, step: 'drain', text, kind }, runEnvironment({ command: { name: 'roll' } }));
    const message = `<{%reset%}>${printed}\n<{%reset%}>`;
    new PhaseTracker('w1', log).add({ diagnosticEvent: { severity: 'info', message } } as EngineEvent);
  }

  it('leaves routine and short waits to the event log', () => {
    step('w1', 'cordoned', 'routine');
    step('w1', 'waiting: 1 pod left', 'wait');
    step('w1', 'the node is drained');
    log.emit({ type: 'phase.finished', node: 'w1', phase: 'drain', ms: 900 });
    log.emit({ type: 'phase.finished', node: 'w1', phase: 'delete VM', ms: 300 });
    mock.timers.tick(60_000);
    assert.deepEqual(lines, ['w1: drain: the node is drained', 'w1: its VM was deleted after 0.3s']);
    assert.equal(log.events.length, 5);
  });

  it('has the words for what a step leaves to the operator', () => {
    step('w1', 'remove it there', 'left to do');
    assert.deepEqual(lines, ['w1: drain: left to do: remove it there']);
  });

  it('takes nothing else that a program prints for progress', () => {
    const message = '[w1] drain: cordoned\nprox-ops-progress {';
    new PhaseTracker('w1', log).add({ diagnosticEvent: { severity: 'info', message } } as EngineEvent);
    assert.deepEqual(log.events, []);
  });

  it('is not needed in a direct update, where a step prints words', () =>
    assert.equal(printedProgress({ node: 'w1', step: 'drain', text: 'cordoned' }, {}), '[w1] drain: cordoned'));

  it('shows the latest reason of a wait that lasts, also while the reason or another node keeps changing', () => {
    for (const left of [3, 2, 1]) {
      step('w1', `waiting: ${left} left`, 'wait');
      step('w2', 'cordoned', 'routine');
      mock.timers.tick(2000);
    }
    assert.deepEqual(lines, ['w1: drain: waiting: 1 left']);
  });
});
