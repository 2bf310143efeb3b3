import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { LoggedEvent, RunEvent } from '../../../driver/run/events';
import { stoppedText } from '../../../driver/cli/inSession';
import { reportOf } from '../../../driver/run/runReport';
import { runReportText } from '../../../driver/show/report/table';
import { duration } from '../../../driver/run/format';
import type { RunLog } from '../../../driver/run/runLog';
import { plainView } from '../../../driver/show/live';
import { Picture, type Screen } from '../../../driver/show/picture';
import { messageFor } from '../../../driver/show/notify/messages';
import { htmlReport } from '../../../driver/show/report/html';
import { StepLog } from '../../../driver/show/stepLog';
import { eventText } from '../../../driver/show/text';
import { nodesOf, OPENED, record, recorded, RUN_ID, START, started, wholeRun } from '../../support/events';

const NODES = nodesOf(4);
const DRAINING: RunEvent[] = [
  started(NODES),
  { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 4, from: 'v1.11.3', to: 'v1.12.4' },
  { type: 'phase.started', node: 'k8s-ctrl-1', phase: 'drain' },
  {
    type: 'progress',
    node: 'k8s-ctrl-1',
    step: 'drain',
    message: 'drain: waiting: 3 of 9 pods left, PDB web/web allows none',
  },
];

const begun = (node: string): RunEvent => ({ type: 'node.started', node, index: 0, of: 4, to: 'v1.12.4' });

function shown(events: LoggedEvent[], screen: Partial<Screen> = {}, now = START + 4000): string[] {
  const picture = new Picture();
  for (const event of events) picture.add(event);
  return stripVTControlCharacters(picture.text({ columns: 100, rows: 24, ...screen }, now)).split('\n');
}

describe('driver/show', () => {
  it('shows every node, and the current step with its latest message', () => {
    const lines = shown(record(...DRAINING));
    assert.match(lines[0] ?? '', /^roll lab {2}0\/4 nodes {2}4\.0s/);
    assert.match(lines[1] ?? '', /^▶ k8s-ctrl-1 {2}v1\.11\.3 -> v1\.12\.4 {2}3\.0s$/);
    assert.match(lines[2] ?? '', /^ {4}drain 2\.0s: waiting: 3 of 9 pods left, PDB web\/web allows none$/);
    assert.deepEqual(
      lines.slice(3),
      NODES.slice(1).map(({ name }) => `· ${name}  v1.11.3 -> v1.12.4`),
    );
  });

  it('prints no event in a log once the view is closed', () => {
    const [out, listeners] = [new PassThrough({ encoding: 'utf8' }), [] as ((event: LoggedEvent) => void)[]];
    const view = plainView({ listen: (one) => void listeners.push(one) } as RunLog, out);
    const interrupt = (message: string) => record({ type: 'run.interrupted', message }).forEach(listeners[0]!);
    interrupt('Stopping.');
    view.close();
    interrupt('Stopped at once.');
    assert.match(String(out.read()), /^\S+ Stopping\.\n$/);
  });

  it('says in the summary whether a node was upgraded or downgraded', () => {
    const nodes = [NODES[0]!, { ...NODES[1]!, from: 'v1.12.10' }];
    const ends = nodes.map(({ name }): RunEvent => ({ type: 'node.finished', node: name, outcome: 'upgraded', ms: 1 }));
    const text = runReportText(reportOf(record(OPENED, started(nodes), ...ends)));
    assert.deepEqual(text.match(/\w+graded/g), ['upgraded', 'downgraded']);
  });

  it('says the same during the run, and in its notifications', () => {
    const nodes = [NODES[0]!, { ...NODES[1]!, from: 'v1.12.10' }];
    const changes = nodes.flatMap(({ name: node, from, to }, index): RunEvent[] => [
      { type: 'node.started', node, index, of: 2, from, to },
      { type: 'node.finished', node, outcome: 'upgraded', ms: 1 },
    ]);
    const events = record(OPENED, started(nodes), ...changes);
    const out = new PassThrough({ encoding: 'utf8' });
    const steps = new StepLog(out);
    for (const event of events) steps.add(event);
    const titles = events.map((event) => messageFor(event, 'lab', events)?.title);
    const texts = [String(out.read()), shown(events).join(), titles.join(), htmlReport(reportOf(events), events)];
    for (const text of texts) assert.deepEqual(text.match(/\w+graded(?= in)/g), ['upgraded', 'downgraded']);
  });

  it('shows the expected time of the current node and of the rest', () => {
    const planned = started(NODES.map((node) => ({ ...node, expectedMs: 60_000 })));
    const lines = shown(record(planned, ...DRAINING.slice(1)), {}, START + 31_000);
    assert.match(lines[0] ?? '', /31s, about 3m30s left/);
    assert.match(lines[1] ?? '', /30s of about 1m00s$/);
    const alone = started(NODES.slice(0, 1).map((node) => ({ ...node, expectedMs: 60_000 })));
    const late = shown(record(alone, ...DRAINING.slice(1)), {}, START + 90_000);
    assert.doesNotMatch(late[0] ?? '', /left/);
    assert.match(late[1] ?? '', /1m29s of about 1m00s$/);
  });

  it('estimates a node from finished ones with the same role if the plan has no expected time', () => {
    const events = record(
      ...DRAINING,
      { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'replaced', ms: 40_000 },
      { type: 'node.started', node: 'k8s-ctrl-2', index: 1, of: 4, from: 'v1.11.3', to: 'v1.12.4' },
    );
    assert.match(shown(events, {}, START + 15_000)[2] ?? '', /▶ k8s-ctrl-2 .* 10s of about 40s$/);
  });

  it('does not add up the expected times of nodes that are replaced at the same time', () => {
    const planned = started(NODES.map((node) => ({ ...node, expectedMs: 60_000 })));
    const begins = ['k8s-ctrl-2', 'k8s-ctrl-3'].map(begun);
    assert.match(shown(record(planned, ...begins), {}, START + 2000)[0] ?? '', /about 3m00s left/);
  });

  it('has no estimate if all earlier nodes failed', () => {
    const failed: RunEvent = { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'restored', ms: 2000 };
    assert.doesNotMatch(shown(record(...DRAINING, failed)).join('\n'), /about/);
  });

  for (const columns of [20, 40, 60, 200])
    for (const rows of [4, 10, 24])
      it(`fits ${columns} columns and ${rows} rows at every moment of a run of 60 nodes`, () => {
        const picture = new Picture();
        for (const [index, event] of wholeRun(60).entries()) {
          picture.add(event);
          if (index % 7 !== 0) continue;
          const lines = stripVTControlCharacters(picture.text({ columns, rows }, Date.parse(event.at))).split('\n');
          assert.ok(lines.length < rows, `${lines.length} lines at ${event.type}`);
          for (const line of lines) assert.ok(line.length <= columns, line);
        }
      });

  it('shows the current node and counts the others if there are more nodes than rows', () => {
    const events = wholeRun(60);
    const cut = events.findIndex((event) => event.type === 'node.started' && event.index === 40);
    const lines = shown(events.slice(0, cut + 4), { columns: 60 }, START + 4000);
    assert.equal(lines[1], '✓ 38 finished');
    assert.match(lines[2] ?? '', /^✓ k8s-work-36 .*replaced/);
    assert.match(lines[4] ?? '', /^▶ k8s-work-38/);
    assert.match(lines.at(-1) ?? '', /^· \d+ more to come$/);
    assert.equal(lines.length, 23);
  });

  it('always shows failed nodes', () => {
    const events = wholeRun(60).map((event) =>
      event.type === 'node.finished' && event.node === 'k8s-work-1'
        ? { ...event, outcome: 'rolled back' as const }
        : event,
    );
    const cut = events.findIndex((event) => event.type === 'node.started' && event.index === 50);
    assert.ok(shown(events.slice(0, cut + 1), { rows: 12 }).some((line) => /^✗ k8s-work-1 /.test(line)));
  });

  it('shows the step of each node that is replaced at the same time', () => {
    const events = record(
      { ...(started(NODES) as Extract<RunEvent, { type: 'run.started' }>), parallel: 2 },
      { type: 'batch.started', nodes: ['k8s-ctrl-2', 'k8s-work-1'], limit: 2 },
      ...['k8s-ctrl-2', 'k8s-work-1'].flatMap((node, index): RunEvent[] => [
        { type: 'node.started', node, index, of: 4, from: 'v1.11.3', to: 'v1.12.4' },
        { type: 'phase.started', node, phase: index === 0 ? 'join' : 'create VM' },
        { type: 'progress', node, message: `gate: waiting for ${node}` },
      ]),
    );
    const lines = shown(events, {}, START + 9000);
    assert.match(lines[0] ?? '', /0\/4 nodes .*up to 2 workers at a time/);
    assert.match(lines[2] ?? '', /^▶ k8s-ctrl-2 /);
    assert.match(lines[3] ?? '', /^ {4}join .*: waiting for k8s-ctrl-2$/);
    assert.match(lines[5] ?? '', /^▶ k8s-work-1 /);
    assert.match(lines[6] ?? '', /^ {4}create VM .*: waiting for k8s-work-1$/);
    const small = shown(events, { rows: 6 }, START + 9000).join('\n');
    assert.match(small, /▶ k8s-ctrl-2[^]*▶ k8s-work-1/);
    const text = events.map((event) => eventText(event)).join('\n');
    assert.match(text, /4 nodes .*up to 2 workers/);
    assert.match(text, /k8s-ctrl-2, k8s-work-1: .*up to 2 workers/);
  });

  it('advises neither roll nor abort when a host drain stops at once', () => {
    const before = { ...process.env };
    const variables = runEnvironment({ command: { name: 'host drain' } });
    Object.assign(process.env, variables);
    try {
      assert.match(stoppedText(record(...DRAINING)), /^(?!.*prox-ops).*'drain'.*same command.*$/);
    } finally {
      for (const name of Object.keys(variables)) delete process.env[name];
      Object.assign(process.env, before);
    }
  });

  it('names every unfinished node and the command that restores it when a run stops at once', () => {
    const at = (node: string, phase: 'join' | 'drain'): RunEvent => ({ type: 'phase.started', node, phase });
    const one = record(...DRAINING);
    assert.equal(
      stoppedText(one),
      "Stopped at once. k8s-ctrl-1 is at the step 'drain'.\n" +
        'To continue: npx prox-ops roll\nTo return k8s-ctrl-1 to service while it still has its VM: npx prox-ops abort k8s-ctrl-1',
    );
    const two = stoppedText(record(begun('a'), at('a', 'join'), begun('b'), at('b', 'drain')));
    assert.match(two, / a .*'join'.* b .*'drain'[^]*prox-ops abort a\n.*prox-ops abort b$/);
    const ended: RunEvent = { type: 'node.finished', node: 'a', outcome: 'replaced', ms: 1 };
    assert.match(stoppedText(record(at('a', 'join'), ended)), /^Stopped\. No node/);
  });

  it('shows the progress of a run that changes the whole cluster', () => {
    const built = record(
      { type: 'progress', message: 'create VmLegacy k8s-work-1-vm' },
      { type: 'progress', message: 'create VmLegacy k8s-work-2-vm' },
    );
    assert.match(shown(built).join('\n'), /2 done, last: create VmLegacy k8s-work-2-vm/);
  });

  it('counts no single message as done, and shows none once the run has ended', () => {
    const progress: RunEvent = { type: 'progress', message: 'finishing with one Pulumi update' };
    assert.match(shown(record(progress)).join('\n'), /^. finishing with one Pulumi update$/m);
    const ended = record(progress, { type: 'run.finished', outcome: 'done', ms: 1, exitCode: 0 });
    assert.doesNotMatch(shown(ended).join('\n'), /finishing/);
  });

  it('marks a failed node and shows each line of its message', () => {
    const message = 'expected 0 faulty\nfound 2';
    const end: RunEvent = { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'restored', ms: 2000, message };
    const lines = shown(record(...DRAINING, end));
    assert.match(lines[1] ?? '', /^✗ k8s-ctrl-1 .* restored in 2\.0s$/);
    assert.deepEqual(lines.slice(-2), ['expected 0 faulty', 'found 2']);
  });

  it('shows a node as current again while it is rolled back', () => {
    const events = record(
      ...DRAINING,
      { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'unfinished', ms: 2000, message: 'join failed' },
      { type: 'rollback.started', node: 'k8s-ctrl-1', from: 'v1.12.4', to: 'v1.11.3', why: 'join failed' },
      { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 1, from: 'v1.12.4', to: 'v1.11.3' },
    );
    assert.match(shown(events)[1] ?? '', /^▶ k8s-ctrl-1 {2}v1\.12\.4 -> v1\.11\.3/);
  });

  it('removes control characters from messages, so that they cannot move the cursor or change colours', () => {
    const message = 'drain: \u001B[2J\u001B[31mred\r\nnext\u0007\u202E';
    const picture = new Picture();
    for (const event of record(...DRAINING, { type: 'progress', node: 'k8s-ctrl-1', step: 'drain', message }))
      picture.add(event);
    const text = picture.text({ columns: 100, rows: 24 }, START + 5000);
    assert.match(text, /: red next/);
    for (const hidden of ['\u001B[2J', '\u001B[31m', '\u0007', '\r', '\u202E']) assert.ok(!text.includes(hidden));
  });

  it('has a text for every event except the start of a phase', () => {
    const silent = wholeRun(1).filter((event) => eventText(event) === undefined);
    assert.deepEqual([...new Set(silent.map((event) => event.type))], ['phase.started']);
    assert.equal(
      eventText(recorded(OPENED, START)),
      `alice runs roll on the stack lab (run ${RUN_ID}): CVE in the kernel`,
    );
  });

  it('leaves the reason of a failed run to the error that follows, but not that of a stopped one', () => {
    const end = { type: 'run.finished', ms: 1000, exitCode: 2, message: 'no such token' } as const;
    const texts = (outcome: 'failed' | 'stopped') => {
      const events = record({ ...end, outcome });
      return [eventText(events[0]!), shown(events).at(-1)];
    };
    assert.deepEqual(texts('failed'), ['refused', 'refused']);
    assert.deepEqual(texts('stopped'), ['stopped after 1.0s: no such token', 'stopped after 1.0s: no such token']);
  });

  it('formats durations', () => {
    assert.deepEqual([400, 12_000, 185_000, 3_720_000].map(duration), ['0.4s', '12s', '3m05s', '1h02m']);
  });

  describe('the state of Flux', () => {
    const object = (kind: string, name: string, state: object) => {
      return { kind, name: `flux-system/${name}`, ready: false, suspended: false, message: '', ...state };
    };
    const objects = [
      object('GitRepository', 'cluster', { ready: true }),
      object('Kustomization', 'apps', { message: "'infra' is not ready" }),
      object('HelmRelease', 'cilium', { suspended: true }),
    ];
    const flux: RunEvent = { type: 'flux', objects };

    it('is one line in a log, with the number of ready objects and what the others wait for', () => {
      assert.equal(
        eventText(recorded(flux, START)),
        "Flux: 1 of 3 ready, 1 suspended; Kustomization flux-system/apps: 'infra' is not ready",
      );
    });

    it('is a table in the live view, with waiting objects first; a small screen shows only their number', () => {
      const run = record(OPENED, started(NODES), { type: 'stage.started', stage: 'workloads' }, flux);
      const lines = shown(run, { rows: 30 });
      assert.ok(lines.some((line) => line.includes('workloads')));
      const [apps, cluster] = ['flux-system/apps', 'flux-system/cluster'].map((name) =>
        lines.findIndex((line) => line.includes(name)),
      );
      assert.ok(apps !== undefined && cluster !== undefined && apps > 0 && apps < cluster, lines.join('\n'));
      const small = shown(run, { rows: 10 });
      assert.ok(small.length < 10);
      assert.ok(small.includes('1 of 3 Flux objects ready'), small.join('\n'));
    });

    it('is in the report, with the duration of each step', () => {
      const log = record(OPENED, flux, { type: 'stage.finished', stage: 'workloads', ms: 61_000 });
      const text = runReportText(reportOf(log));
      assert.match(text, /Kustomization +│ flux-system\/apps +│ 'infra' is not ready/);
      assert.match(text, /workloads +│ 1m01s/);
    });
  });
});
