import assert from 'node:assert/strict';
import type { PlannerChange } from '../../../../config/planner/change';
import type { ResourceChange } from '../../../../driver/engine/pulumi/changes';
import { propertyDifferences } from '../../../../driver/plan/vmChange';
import type { LoggedEvent, RunEvent } from '../../../../driver/run/events';
import { ALL_PHASES, type Phase } from '../../../../driver/run/phases';
import { reportOf } from '../../../../driver/run/runReport';
import { changesOf } from '../../../../driver/show/reasons';
import { htmlReport } from '../../../../driver/show/report/html';
import { STYLE } from '../../../../driver/show/report/htmlStyle';
import { runTimeline } from '../../../../driver/show/report/timeline';
import { started, timed } from '../../../support/events';

const node = 'w1';
const vm = { before: { memory: { dedicated: 32_768 } }, after: { memory: { dedicated: 40_960 } }, ops: ['update'] };
const differences = propertyDifferences({ ...vm, paths: ['memory'] } as unknown as ResourceChange);
const changes = changesOf({ action: 'restart', differences, vm: {} } as PlannerChange);
const down = { severity: 'warning', topic: 'pod', node, object: 'pod', expected: '', found: '', remedy: '' } as const;
const during = (phase: Phase, from: number, to: number): [number, RunEvent][] => [
  [from, { type: 'phase.started', node, phase }],
  [to, { type: 'phase.finished', node, phase, ms: to - from }],
];
const RESTART = timed(
  [0, { type: 'preflight', blockers: [], replicas: {}, warnings: [{ ...down, effect: 'downtime', workload: '<b>' }] }],
  [5000, started([{ name: node, role: 'worker', from: 'v1.13.0', to: 'v1.13.0' }])],
  [5000, { type: 'node.started', node, index: 0, of: 1, to: 'v1.13.0', changes }],
  ...during('drain', 15_000, 20_000),
  ...during('etcd quorum', 20_000, 21_000),
  ...during('change', 21_000, 50_000),
  ...during('etcd join', 50_000, 56_000),
  ...during('uncordon', 56_000, 57_000),
  [70_000, { type: 'node.finished', node, outcome: 'restarted', ms: 65_000 }],
  [80_000, { type: 'run.finished', outcome: 'done', exitCode: 0, ms: 80_000 }],
);

/** Without the style sheet and the audit trail. */
const shown = (events: LoggedEvent[]) => /<main>[^]*<details>/.exec(htmlReport(reportOf(events), events))![0];

describe('the HTML report of a worker that gets more memory', () => {
  it('says what has changed', () => assert.match(shown(RESTART), /memory 32 to 40 GiB/));

  it('says which application was down for how long, or that it is not back', () => {
    assert.match(shown(RESTART), /&lt;b&gt;, about 42s/);
    assert.match(shown(RESTART.slice(0, 9)), /&lt;b&gt;, still after 35s/);
    assert.doesNotMatch(shown(RESTART.slice(0, 3)), /&lt;b&gt;/);
  });

  it('shows no phase of etcd', () => assert.doesNotMatch(shown(RESTART), /etcd/));

  it('has a bar for all of the time', () => {
    const bars = runTimeline(reportOf(RESTART), RESTART).rows.flatMap((row) => row.bars);
    const sum = (some: typeof bars) => some.reduce((total, { ms }) => total + ms, 0);
    assert.deepEqual([sum(bars), sum(bars.filter(({ phase }) => phase === 'Pulumi'))], [80_000, 33_000]);
  });

  it('gives each phase its own colour', () => {
    const colours = STYLE.match(/(?<=background-color:)#\w+/g) ?? [];
    assert.ok(colours.length >= ALL_PHASES.length);
    assert.equal(new Set(colours).size, colours.length);
  });
});
