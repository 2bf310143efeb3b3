import assert from 'node:assert/strict';
import type { RunEvent } from '../../../driver/run/events';
import type { RunOutcome } from '../../../driver/run/outcomes';
import { failureIn, recordOf } from '../../../driver/run/record';

function started(actions: Record<string, string[] | undefined>, command = 'roll'): RunEvent {
  const nodes = Object.entries(actions).map(([name, own]) => ({ name, role: 'worker', to: 'v1.13.0', actions: own }));
  return { type: 'run.started', runId: 'r', command, stack: 'lab', holder: 'me', nodes };
}

function change(node: string, outcome?: RunOutcome): RunEvent[] {
  const start: RunEvent = { type: 'node.started', node, index: 0, of: 1, to: 'v1.13.0' };
  return outcome ? [start, { type: 'node.finished', node, outcome, ms: 1 }] : [start];
}

function read(...events: (RunEvent | RunEvent[])[]) {
  const record = recordOf(events.flat());
  return {
    outcomes: record.nodes.map(({ outcome }) => outcome),
    remaining: record.remaining,
    failure: failureIn(record),
  };
}

describe('the record of a run', () => {
  const planned: RunEvent = { type: 'run.planned', nodes: ['a', 'b', 'c'] };

  it('has all nodes of a plan that was not confirmed as remaining', () => {
    assert.deepEqual(read(planned), { outcomes: [], remaining: ['a', 'b', 'c'], failure: undefined });
  });

  it('has the nodes that a successful run has left out', () => {
    const found = read(planned, started({ b: ['replace'] }), change('b', 'replaced'));
    assert.deepEqual(found, { outcomes: ['replaced'], remaining: ['a', 'c'], failure: undefined });
  });

  it('keeps a node until it has all its changes', () => {
    const first = [started({ a: ['upgrade', 'kubernetes'] }), ...change('a', 'upgraded')];
    assert.deepEqual(read(first), { outcomes: ['upgraded'], remaining: ['a'], failure: undefined });
    assert.deepEqual(read(first, change('a', 'updated')).remaining, []);
  });

  it('counts a rollback as a failure, unless it was asked for', () => {
    const back = change('a', 'rolled back');
    const failed = read(started({ a: ['replace'] }), change('a', 'unfinished'), back);
    assert.deepEqual(failed, { outcomes: ['rolled back'], remaining: ['a'], failure: 'rolled back' });
    const asked = read(started({ a: ['upgrade'] }, 'rollback'), back);
    assert.deepEqual(asked, { outcomes: ['rolled back'], remaining: [], failure: undefined });
  });

  it('does not call a failed node unchanged because its rollback could not start', () => {
    const found = read(started({ a: ['replace'] }), change('a', 'unfinished'), change('a', 'refused'));
    assert.deepEqual([found.outcomes, found.failure], [['unfinished'], 'unfinished']);
  });

  it('has the worst failure of a batch, and only its failed nodes as remaining', () => {
    const batch = started({ a: ['replace'], b: ['replace'], c: ['replace'] });
    const found = read(batch, change('a', 'replaced'), change('b', 'restored'), change('c', 'unfinished'));
    assert.deepEqual([found.remaining, found.failure], [['b', 'c'], 'unfinished']);
  });

  it('is read from a log without actions or a plan, also if its run was killed', () => {
    const found = read(started({ a: undefined, b: undefined, c: undefined }), change('a', 'replaced'), change('b'));
    const outcomes = ['replaced', 'under way', 'not started'];
    assert.deepEqual(found, { outcomes, remaining: ['b', 'c'], failure: 'under way' });
  });
});
