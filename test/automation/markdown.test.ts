import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { healthVerdict, resultOf, secretsVerdict, versionsVerdict } from '../../driver/cli/ci/scheduledChecks';
import { planMarkdown } from '../../driver/show/planMarkdown';
import type { PreflightReport } from '../../driver/plan/preflightReport';
import { keepStepSummary, stepSummary } from '../../driver/show/report/stepSummary';
import { RunLog } from '../../driver/run/runLog';
import { markdownBlock, markdownCode, markdownText } from '../../driver/show/markdown';
import { nodesOf, OPENED, record, started, wholeRun } from '../support/events';
import { temporaryFolder } from '../tools/fakes';
import { planOf, plannedNode, PREFLIGHT } from '../driver/show/plans';

const node = plannedNode('k8s-work-1');
const OUTLOOK: PreflightReport = { ...PREFLIGHT, expected: { 'k8s-work-1': { ms: 90_000, basis: 'x' } } };

describe('the plan as a comment', () => {
  it('shows in its first line whether it is ready, the number of nodes and the duration', () => {
    const text = planMarkdown('prod', planOf(node, { ...node, name: 'w2', action: 'upgrade' }), {
      ...OUTLOOK,
      expected: { ...OUTLOOK.expected, w2: { ms: 30_000, basis: 'x' } },
    });
    assert.match(text, /^### Plan: prod\n\n\*\*✅ ready\*\*: replace 1 node and upgrade 1 node, about 2m00s/);
    assert.match(text, /\| 1 \| k8s-work-1 \| worker \| 8004 \| v1\.11\.3 -> v1\.12\.4 \| replace \| .* \| 1m30s \|/);
  });

  it('lists blockers first, with their solutions, and folds warnings', () => {
    const finding = {
      severity: 'blocker' as const,
      topic: 'budget' as const,
      node: 'k8s-work-1',
      object: 'web/api | budget',
      expected: 'one disruption allowed',
      found: 'none',
      message: 'The drain of k8s-work-1 waits for web/api | budget.',
      next: { text: 'Raise its replicas.' },
    };
    const blocked = { ...OUTLOOK, blockers: [finding], warnings: [{ ...finding, severity: 'warning' as const }] };
    const text = planMarkdown('prod', planOf(node), blocked);
    assert.match(text, /^### Plan: prod\n\n\*\*❌ blocked by 1 problem\*\*/);
    assert.ok(text.indexOf('#### Blockers') < text.indexOf('| 1 | k8s-work-1'));
    assert.match(text, /\| The drain of k8s-work-1 waits for web\/api \\\| budget\. \| Raise its replicas\. \|/);
    assert.match(text, /<details><summary>1 warning<\/summary>/);
  });

  it('reports that nothing is to do, without an unknown duration', () => {
    assert.match(planMarkdown('prod', planOf(), OUTLOOK), /✅ Nothing to do/);
    assert.doesNotMatch(planMarkdown('prod', planOf(node), { ...OUTLOOK, expected: {} }), /about/);
  });
});

describe('text from the cluster in Markdown', () => {
  const HOSTILE = [
    '![x](https://evil.example/p.png) [click](https://evil.example) www.evil.example',
    '<img src=x onerror=alert(1)><!-- </details> @octocat see #12',
    '# heading `code` **bold** | another cell',
  ].join('\n');
  /** What GitHub would turn into markup, a link, a mention or a reference. */
  const LIVE = /(^|[^\\])[[\]`*]|<(?!br>)|https?:\/\/|www\.|@\w|(?<!&)#\d|^#/m;

  it('is shown unchanged, whatever it contains', () => {
    const text = markdownText(HOSTILE);
    assert.doesNotMatch(text, LIVE);
    assert.equal(text.split('\n').length, 3);
    assert.equal(markdownText('Talos v1.11.3 -> v1.12.4 on k8s-work-1'), 'Talos v1.11.3 -> v1.12.4 on k8s-work-1');
  });

  it('cannot leave its code span', () => {
    assert.equal(markdownCode('a`b'), '``a`b``');
    assert.equal(markdownCode('`|`'), '`` `\\|` ``');
  });

  it('stays text in the plan, in the summary of a run and in an issue', () => {
    const finding = {
      topic: 'pod' as const,
      node: 'w1',
      object: HOSTILE,
      expected: 'x',
      found: HOSTILE,
      message: HOSTILE,
      next: { text: 'Y.' },
    };
    const blockers = [{ ...finding, severity: 'blocker' as const }];
    const plan = planMarkdown('prod', planOf(), { ...OUTLOOK, blockers });
    assert.doesNotMatch(plan.split('\n').find((line) => line.startsWith('| w1')) ?? '', LIVE);
    const summary = stepSummary(
      record(
        OPENED,
        started(nodesOf(1)),
        { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 1, to: 'v1.12.4' },
        { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'restored', ms: 9000, message: HOSTILE },
        { type: 'run.interrupted', message: HOSTILE },
      ),
    );
    assert.doesNotMatch(summary.slice(summary.indexOf('| k8s-ctrl-1')), LIVE);
    const issue = versionsVerdict({ rows: [], tools: {}, differences: [HOSTILE] }, {});
    assert.doesNotMatch(issue.text.slice(0, issue.text.lastIndexOf('\n\n')), LIVE);
  });
});

describe('the summary of a step', () => {
  it('lists every node with its result, and the state that a stopped run leaves', () => {
    assert.match(
      stepSummary(wholeRun(4)),
      /^### roll: lab\n\n\*\*done, exit code 0\*\*, 4 of 4 nodes, .* Why: CVE in the kernel\./,
    );
    const cut = record(
      OPENED,
      started(nodesOf(2)),
      { type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 2, to: 'v1.12.4' },
      { type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'restored', ms: 9000, message: 'asked to stop' },
      { type: 'run.interrupted', message: 'Stopping: restoring the current node' },
    );
    const text = stepSummary(cut);
    assert.match(text, /\*\*under way\*\*, 1 of 2 nodes/);
    assert.ok(text.includes('| k8s-ctrl-1 | controlplane | v1.11.3 -> v1.12.4 | ❌ restored | 9.0s | asked to stop |'));
    assert.match(text, /\| k8s-ctrl-2 \|.*· not started \|/);
    assert.match(text, /\nStopping: restoring the current node/);
  });

  describe('in its file', () => {
    const folder = temporaryFolder();

    it('exists during the run, below earlier output of the step', () => {
      const file = join(folder.path, 'summary.md');
      writeFileSync(file, 'before\n');
      const log = new RunLog(folder.path, 'run');
      keepStepSummary(log, file);
      log.emit(OPENED);
      assert.equal(readFileSync(file, 'utf8'), 'before\n');
      log.emit(started(nodesOf(2)));
      log.emit({ type: 'node.started', node: 'k8s-ctrl-1', index: 0, of: 2, to: 'v1.12.4' });
      const text = readFileSync(file, 'utf8');
      assert.match(text, /^before\n### roll: lab\n\n\*\*under way\*\*, 0 of 2 nodes/);
      assert.match(text, /▶ under way/);
    });

    it('that cannot be written is reported once, and the run continues', () => {
      const file = join(folder.path, 'summary');
      const log = new RunLog(folder.path, 'run');
      keepStepSummary(log, join(file, 'x'));
      log.emit(started(nodesOf(1)));
      log.emit({ type: 'prepare.finished', ms: 1 });
      const notices = log.events.filter(({ type }) => type === 'notice');
      assert.equal(notices.length, 1);
    });
  });
});

describe('scheduled checks', () => {
  const report = { ok: true, passed: 7, total: 7, summary: '7/7 checks passed', checks: [] };
  const versions = { rows: [], tools: {}, differences: [] };
  const age = { name: 'x', days: 3, due: false, rotation: '' };

  it('pass when nothing is wrong, outdated or due', () => {
    for (const { ok, text } of [healthVerdict(report), versionsVerdict(versions, {}), secretsVerdict([age], '')])
      assert.ok(ok, text);
  });

  it('fail separately for each reason', () => {
    assert.equal(healthVerdict({ ...report, ok: false }).ok, false);
    assert.equal(secretsVerdict([{ ...age, due: true }], '').ok, false);
    const behind = versionsVerdict({ ...versions, differences: ['Talos v1.11.3 on w1'] }, { w2: ['schematic a'] });
    assert.equal(behind.ok, false);
    assert.match(behind.text, /^- Talos v1\.11\.3 on w1\n- w2: schematic a\n/);
  });

  it('quote no log in an issue', () => {
    const broken = { ...report, ok: false, signs: [{ source: 'kernel', at: '', secondsAgo: 0, text: 'I/O error' }] };
    assert.doesNotMatch(healthVerdict(broken).text, /I\/O error/);
  });

  it('fail if they could not run', async () => {
    const { id, ok, text } = await resultOf('health', 'unhealthy', () => Promise.reject(new Error('no answer')));
    assert.deepEqual([id, ok], ['health', false]);
    assert.match(text, /could not run[^]*```\nno answer\n```/);
  });

  it('show text with code fences inside one code block', () => {
    assert.equal(markdownBlock('a\n```\nb'), '````\na\n```\nb\n````\n');
  });
});
