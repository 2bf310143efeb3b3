import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type DefaultTreeAdapterTypes, parse } from 'parse5';
import type { LoggedEvent } from '../../../../driver/run/events';
import { parseEvents, runEvents } from '../../../../driver/run/eventLog';
import { writeReports } from '../../../../driver/show/report/files';
import { htmlReport } from '../../../../driver/show/report/html';
import { reportOf } from '../../../../driver/run/runReport';
import { metricsText } from '../../../../driver/show/report/prometheus';
import { runTimeline, nodeTimelines } from '../../../../driver/show/report/timeline';
import { RunLog } from '../../../../driver/run/runLog';
import { SecretFilter } from '../../../../driver/run/secretFilter';
import { nodesOf, OPENED, record, recorded, START, started, wholeRun } from '../../../support/events';
import { temporaryFolder } from '../../../tools/fakes';

interface Family {
  name: string;
  help: string;
  type: string;
  metrics: { value: string; labels?: Record<string, string> }[];
}

const parsePrometheus = createRequire(__filename)('parse-prometheus-text-format') as (text: string) => Family[];

/** A failed join with a rollback. */
const ROLLED_BACK = record(
  OPENED,
  started(nodesOf(1)),
  { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 1, from: 'v1.11.3', to: 'v1.12.4' },
  { type: 'phase.started', node: 'k8s-ctrl-1', phase: 'join' },
  { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'unfinished', ms: 1000, message: '<script>alert(1)</script>' },
  { type: 'rollback.started', node: 'k8s-ctrl-1', from: 'v1.12.4', to: 'v1.11.3', why: 'join failed' },
  { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 1, from: 'v1.12.4', to: 'v1.11.3' },
  { type: 'phase.started', node: 'k8s-ctrl-1', phase: 'join' },
  { type: 'phase.finished', node: 'k8s-ctrl-1', phase: 'join', ms: 1000 },
  { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'rolled back', ms: 3000 },
  { type: 'run.finished', outcome: 'stopped', ms: 10_000, exitCode: 3 },
);

describe('driver/show/report', () => {
  const folder = temporaryFolder();

  it('has the data that was copied for each node, before and after its replacement', () => {
    const node = 'k8s-ctrl-1';
    const replicas = { [node]: { count: 2, bytes: 2 ** 30 } };
    const { nodes } = reportOf(
      record(
        OPENED,
        started(nodesOf(1)),
        { type: 'preflight', blockers: [], warnings: [], replicas },
        { type: 'phase.finished', node, phase: 'evacuate', ms: 1000 },
        { type: 'data.copied', node, bytes: 2 ** 20 },
      ),
    );
    assert.equal(nodes[0]?.movedBytes, 2 ** 30 + 2 ** 20);
  });

  it('has the user, the command, the time and the reason', () => {
    const { actor, command, options, startedAt, reason, outcome } = reportOf(wholeRun(1));
    assert.deepEqual(
      [actor?.name, command, options.yes, startedAt, reason, outcome],
      ['alice', 'roll', true, new Date(START).toISOString(), 'CVE in the kernel', 'done'],
    );
  });

  it('combines a replacement and its rollback, with the failed phase and the wanted release', () => {
    const [node] = reportOf(ROLLED_BACK).nodes;
    assert.deepEqual([node?.outcome, node?.ms, node?.from, node?.to], ['rolled back', 4000, 'v1.11.3', 'v1.12.4']);
    assert.equal(node?.spans.map(({ state, ms }) => `${state} ${ms}`).join(), 'failed 1000,finished 1000');
  });

  it("reports a killed run as 'cut off', and its current node as 'under way'", () => {
    const report = reportOf(wholeRun(2).slice(0, 10));
    assert.deepEqual([report.outcome, report.exitCode, report.nodes[0]?.outcome], ['cut off', undefined, 'under way']);
    assert.equal(report.nodes[1]?.outcome, 'not started');
  });

  it('keeps all bars within the axis, and those of a node do not overlap', () => {
    for (const events of [wholeRun(15), ROLLED_BACK, wholeRun(3).slice(0, 17)])
      for (const { rows, ticks } of [runTimeline(reportOf(events), events), nodeTimelines(reportOf(events), events)]) {
        assert.ok(ticks.length >= 2 && ticks.length <= 11);
        for (const { bars } of rows)
          for (const [index, { left, width }] of bars.entries()) {
            assert.ok(left >= 0 && left + width <= 100.001);
            const before = bars[index - 1];
            if (before) assert.ok(left >= before.left + before.width - 0.16);
          }
      }
  });

  it('has an HTML report with a bar for each phase, without scripts or links even if a message contains them', () => {
    const page = elements(parse(htmlReport(reportOf(ROLLED_BACK), ROLLED_BACK)));
    for (const { tagName, attrs } of page) {
      assert.doesNotMatch(tagName, /script|link|img|iframe/);
      for (const { name } of attrs) assert.doesNotMatch(name, /^(on.*|src|href)$/);
    }
    const bars = page.filter(({ attrs }) =>
      attrs.some(({ name, value }) => name === 'title' && value.startsWith('join')),
    );
    assert.equal(bars.length, 2);
  });

  it('has metrics that a Prometheus parser accepts: gauges with a help text, in base units', () => {
    const families = parsePrometheus(metricsText(reportOf(wholeRun(3))));
    for (const { name, help, type } of families) {
      assert.match(name, /^prox_ops_(run|node)_[a-z_]+$/);
      assert.equal(type, 'GAUGE');
      assert.ok(help.length > 10);
      assert.doesNotMatch(name, /_total$|_milliseconds|gauge/);
    }
    const replaced = families.find(({ name }) => name === 'prox_ops_run_nodes')?.metrics;
    assert.equal(replaced?.find(({ labels }) => labels?.outcome === 'replaced')?.value, '3');
  });

  it('escapes the labels of metrics', () => {
    const events: LoggedEvent[] = [recorded({ ...OPENED, stack: 'a"b\\c\nd' } as LoggedEvent, START)];
    assert.match(metricsText(reportOf(events)), /stack="a\\"b\\\\c\\nd"/);
  });

  it('writes its files atomically with the right modes, and can read the event log again', async () => {
    const log = new RunLog(folder.path, 'run', new SecretFilter());
    for (const event of ROLLED_BACK) log.emit(event);
    const metrics = join(folder.path, 'prox-ops.prom');
    const files = writeReports(log, { metricsFile: metrics });
    assert.deepEqual(readdirSync(folder.path).sort(), ['.prox-ops', 'prox-ops.prom']);
    assert.equal(statSync(metrics).mode & 0o777, 0o644);
    for (const file of [files.log, files.json ?? '', files.html ?? ''])
      assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(await runEvents(folder.path), JSON.parse(JSON.stringify(log.events)));
    assert.equal(writeReports(log, { metricsFile: join(folder.path, 'none', 'x.prom') }).log, log.file);
    assert.equal(log.events.at(-1)?.type, 'notice');
    assert.ok(readFileSync(files.json ?? '', 'utf8').endsWith('}\n'));
  });

  it('ignores unknown events and incomplete lines in an event log, but refuses another version', () => {
    const [line] = record(OPENED).map((event) => JSON.stringify(event));
    const newer = JSON.stringify({ ...record(OPENED)[0], type: 'run.imagined' });
    assert.equal(parseEvents(`${line}\n${newer}\n{"v":1,"ty`, 'x').length, 1);
    const old =
      '{"v":1,"run":"r","at":"2026-11-21T12:00:00Z","type":"node.finished","node":"w1","ms":1,"outcome":"held"}';
    assert.deepEqual(parseEvents(old, 'x')[0], { ...JSON.parse(old), outcome: 'locked' });
    assert.throws(() => parseEvents('{"v":2,"type":"run.opened"}', 'x'), /x: .*format 2.* up to 1/);
    assert.throws(
      () => parseEvents('{"v":1,"run":"r","at":"2026-11-21T12:00:00Z","type":"notice"}', 'x'),
      /line 1: subject/,
    );
  });
});

function elements(node: DefaultTreeAdapterTypes.Node): DefaultTreeAdapterTypes.Element[] {
  const children = 'childNodes' in node ? node.childNodes.flatMap(elements) : [];
  return 'attrs' in node ? [node, ...children] : children;
}
