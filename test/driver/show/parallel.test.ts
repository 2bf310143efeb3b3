import assert from 'node:assert/strict';
import { leaseText } from '../../../driver/cli/commands/status';
import { messageFor } from '../../../driver/show/notify/messages';
import { planJson } from '../../../driver/show/planJson';
import { planMarkdown } from '../../../driver/show/planMarkdown';
import { planText } from '../../../driver/show/planView';
import type { PreflightReport } from '../../../driver/plan/preflightReport';
import { htmlReport } from '../../../driver/show/report/html';
import { reportOf } from '../../../driver/run/runReport';
import { stepSummary } from '../../../driver/show/report/stepSummary';
import { runReportText } from '../../../driver/show/report/table';
import { runTimeline } from '../../../driver/show/report/timeline';
import { contextOf } from '../../../driver/rollout/common/update';
import type { RunEvent } from '../../../driver/run/events';
import { nodesOf, OPENED, recorded, START, started, timed } from '../../support/events';
import { planOf, PREFLIGHT, plannedNode } from './plans';
import { namesInProgress } from '../../../driver/rollout/common/namesInProgress';
import { type Session, startRun, withBatch } from '../../../driver/rollout/common/run';

const NODES = ['w1', 'w2', 'w3'].map((name) => plannedNode(name));
const PLAN = planOf(...NODES);
const WITH_BATCHES: PreflightReport = {
  ...PREFLIGHT,
  parallelPlan: {
    parallel: 2,
    batches: [{ nodes: NODES.slice(0, 2) }, { nodes: NODES.slice(2), alone: 'no other worker is left' }],
  },
};

describe('driver: several workers at the same time', () => {
  it('are not mentioned in the plan without --parallel', () => {
    assert.match(planText(PLAN, PREFLIGHT), /one at a time\..* w1, w2 and w3 will be deleted/);
    assert.match(planMarkdown('lab', PLAN, PREFLIGHT), /one at a time/);
    assert.ok(!('batches' in planJson('lab', PLAN, PREFLIGHT)) && !('parallel' in planJson('lab', PLAN, PREFLIGHT)));
  });

  it('are listed in batches in the plan, with the reason if a node is replaced alone', () => {
    const text = planText(PLAN, WITH_BATCHES);
    assert.match(text, /up to 2 workers/);
    assert.match(text, /^ {2}1\. w1, w2: at the same time$/m);
    assert.match(text, /^ {2}2\. w3 alone: no other worker is left$/m);
    const { parallel, batches } = planJson('lab', PLAN, WITH_BATCHES) as { parallel: number; batches: unknown };
    assert.equal(parallel, 2);
    assert.deepEqual(batches, [{ nodes: ['w1', 'w2'] }, { nodes: ['w3'], alone: 'no other worker is left' }]);
    assert.match(planMarkdown('lab', PLAN, WITH_BATCHES), /up to 2 workers at the same time[^]*\| w1, w2 +\|/);
  });

  it('are passed to the lifecycle steps as a batch', () => {
    const run = startRun({ runId: 'r' } as Session, {});
    assert.deepEqual(contextOf(run), { runId: 'r' });
    assert.deepEqual(contextOf(withBatch(run, { together: ['w1', 'w2'] })), {
      runId: 'r',
      update: { batch: ['w1', 'w2'] },
    });
  });

  it('are all named in the status if they are out of service', () => {
    const lease = { holder: '', run: 'r', renewedAt: 0, acquiredAt: 0, seconds: 30, transitions: 0, inProgress: [] };
    const out = (node: string, step: string) => ({ node, vm: '', step, evacuated: false, places: {} });
    const two = { ...lease, inProgress: [out('w1', 'drain'), out('w2', 'gate')], batch: ['w1', 'w2'] };
    assert.match(leaseText({ lease: two }), /w1 .*drain.* w2 .*gate.* out of service/);
    assert.deepEqual(namesInProgress(two, ['w2']), ['w1', 'w2']);
  });

  describe('in reports', () => {
    const runStarted: RunEvent = {
      ...(started(nodesOf(5)) as Extract<RunEvent, { type: 'run.started' }>),
      parallel: 2,
    };
    const [a, b] = ['k8s-work-1', 'k8s-work-2'] as const;
    const events = timed(
      [0, OPENED],
      [100, runStarted],
      [900, { type: 'batch.started', nodes: [a, b], limit: 2 }],
      [1000, { type: 'node.started', node: a, index: 3, of: 5, to: 'v1.12.4' }],
      [1000, { type: 'phase.started', node: a, phase: 'drain' }],
      [3000, { type: 'phase.finished', node: a, phase: 'drain', ms: 2000 }],
      [3000, { type: 'node.started', node: b, index: 4, of: 5, to: 'v1.12.4' }],
      [3000, { type: 'phase.started', node: b, phase: 'drain' }],
      [5000, { type: 'phase.finished', node: b, phase: 'drain', ms: 2000 }],
      [5000, { type: 'phase.started', node: a, phase: 'create VM' }],
      [5100, { type: 'phase.started', node: b, phase: 'create VM' }],
      [9000, { type: 'phase.finished', node: a, phase: 'create VM', ms: 4000 }],
      [9500, { type: 'phase.finished', node: b, phase: 'create VM', ms: 4400 }],
      [10_000, { type: 'node.finished', node: a, outcome: 'replaced', ms: 9000 }],
      [11_000, { type: 'node.finished', node: b, outcome: 'replaced', ms: 8000 }],
      [11_000, { type: 'run.finished', outcome: 'done', ms: 11_000, exitCode: 0 }],
    );
    const report = reportOf(events);

    it('are shown with the limit', () => {
      assert.equal(report.parallel, 2);
      assert.match(runReportText(report), /^Up to 2 workers/m);
      assert.match(htmlReport(report, events), /<dt>At a time<\/dt><dd>up to 2 workers<\/dd>/);
      assert.match(stepSummary(events), /up to 2 workers/);
      const message = messageFor(recorded(runStarted, START), 'lab', []);
      assert.match(message?.title ?? '', /up to 2 workers/);
      assert.ok(!('parallel' in reportOf([recorded(started(nodesOf(5)), START)])));
    });

    it('overlap in the timeline, and no phase counts as failed', () => {
      const rows = runTimeline(report, events).rows.slice(1);
      assert.deepEqual(
        rows.map(({ name }) => name),
        [a, b],
      );
      for (const { bars } of rows) assert.ok(bars.every(({ state }) => state === 'finished'));
      const [first, second] = rows.map(({ bars }) => bars.find(({ phase }) => phase === 'create VM'));
      assert.ok(first && second && second.left > first.left && second.left < first.left + first.width);
    });
  });
});
