import assert from 'node:assert/strict';
import { parseEvents } from '../../../driver/run/eventLog';
import { EVENT_VERSION } from '../../../driver/run/events';
import { CommandError } from '../../../driver/run/exit';
import { EVENT } from '../../../operations/src/migrations/events';

const envelope = { v: 1, run: 'a', at: '2026-11-21T12:00:00Z' };
const parsed = (event: object) => parseEvents(JSON.stringify({ ...envelope, ...event }), 'run a')[0];

describe('the migration of an event log', () => {
  it('ends at the version that a run writes', () => {
    assert.equal(EVENT.version, EVENT_VERSION);
  });

  it("returns today's names of phases and outcomes", () => {
    const started = { type: 'phase.started', node: 'w1' };
    assert.deepEqual(parsed({ ...started, phase: 'turn' }), { ...envelope, ...started, phase: 'preflight' });
    const finished = { type: 'node.finished', node: 'w1', ms: 1 };
    assert.deepEqual(parsed({ ...finished, outcome: 'held' }), { ...envelope, ...finished, outcome: 'locked' });
  });

  it('gives advice to a warning that has only a remedy', () => {
    const warning = { severity: 'warning', topic: 'node', object: 'VM', expected: 'a', found: 'b', remedy: 'run: x' };
    const event = parsed({
      type: 'preflight',
      blockers: [],
      warnings: [warning, { ...warning, advice: '' }],
      replicas: {},
    });
    assert.deepEqual(event?.type === 'preflight' && event.warnings.map(({ advice }) => advice), ['Run: x', '']);
  });

  it('refuses a newer version', () => {
    assert.throws(
      () => parsed({ v: 2, type: 'run.interrupted', message: '' }),
      (error) => error instanceof CommandError && /^run a: The event log is from a newer release/.test(error.message),
    );
  });
});
