import assert from 'node:assert/strict';
import { stripVTControlCharacters } from 'node:util';
import { rollPrompt } from '../../../driver/cli/commands/roll';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import type { Plan } from '../../../driver/run/results';
import { planJson } from '../../../driver/show/planJson';
import type { RunEvent, RunNode } from '../../../driver/run/events';
import type { Phase } from '../../../driver/run/phases';
import { Picture } from '../../../driver/show/picture';
import { planMarkdown } from '../../../driver/show/planMarkdown';
import { planText } from '../../../driver/show/planView';
import { closingText } from '../../../driver/show/report/table';
import { OPENED, record, START, started } from '../../support/events';
import { plannedNode, planOf, PREFLIGHT } from './plans';

const [OLD, NEW] = ['v1.13.8', 'v1.13.9'];

function change(name: string, action: string, to = OLD): RunNode {
  return { name, role: 'worker', from: OLD, to, actions: [action], expectedMs: 60_000 };
}

const begins = ({ name: node, from, to }: RunNode): RunEvent => ({
  type: 'node.started',
  ...{ node, index: 0, of: 1, from, to },
});

describe('the live view of a plan that changes each node twice', () => {
  const changes = [change('w1', 'restart'), change('w2', 'restart')];
  changes.push(change('w1', 'upgrade', NEW), change('w2', 'upgrade', NEW));
  const restarts = changes
    .slice(0, 2)
    .flatMap((one): RunEvent[] => [
      begins(one),
      { type: 'node.finished', node: one.name, outcome: 'restarted', ms: 1 },
    ]);

  function lines(...events: RunEvent[]): string[] {
    const picture = new Picture();
    const all = record(OPENED, { ...started(changes.slice(2)), changes } as RunEvent, ...restarts, ...events);
    for (const event of all) picture.add(event);
    return stripVTControlCharacters(picture.text({ columns: 80, rows: 24 }, START + all.length * 1000)).split('\n');
  }

  it('has a row for each entry, and expects the time of all that are left', () => {
    const [head, ...rows] = lines();
    assert.match(head!, /2\/4 changes.*about 2m00s left/);
    assert.deepEqual(rows, [
      `✓ w1  ${OLD}  restarted in 0.0s`,
      `✓ w2  ${OLD}  restarted in 0.0s`,
      `· w1  ${OLD} -> ${NEW}  upgrade`,
      `· w2  ${OLD} -> ${NEW}  upgrade`,
    ]);
  });

  it('shows the second change of a node in its second row, and does not count one that Ctrl-C has undone', () => {
    assert.deepEqual(
      lines(begins(changes[2]!)).map((line) => line.slice(0, 12).trim()),
      ['roll lab  2/', '✓ w1  v1.13.', '✓ w2  v1.13.', '▶ w1  v1.13.', 'starting', '· w2  v1.13.'],
    );
    const undone = lines(begins(changes[2]!), { type: 'node.finished', node: 'w1', outcome: 'restored', ms: 1 });
    assert.match(undone[0]!, /2\/4 changes/);
  });

  it('shows the whole answer to Ctrl-C', () => {
    const message = `Stopping. ${'A node returns to service first. '.repeat(3)}Press Ctrl-C again to stop now.`;
    assert.match(lines({ type: 'run.interrupted', message }).join(' '), /again\s+to\s+stop\s+now\.$/);
  });
});

describe('the summary of a run', () => {
  function summary(node: RunNode, phases: Phase[], ...more: RunEvent[]): string {
    const steps = phases.map((phase): RunEvent => ({ type: 'phase.finished', node: node.name, phase, ms: 1000 }));
    const end: RunEvent = { type: 'node.finished', node: node.name, outcome: 'upgraded', ms: 9000 };
    return closingText(record(OPENED, started([node]), begins(node), ...steps, ...more, end), { log: 'log' });
  }

  it('names Kubernetes, and no VM, after an update of Kubernetes', () => {
    const node = { ...change('w1', 'kubernetes'), kubernetes: { from: 'v1.35.4', to: 'v1.35.5' } };
    const text = summary(node, ['preflight', 'last check', 'change', 'health']);
    assert.match(text, /│ Kubernetes v1\.35\.4 -> v1\.35\.5 │/);
    assert.match(text, /\nw1: preflight 2\.0s, change 1\.0s, health 1\.0s\n/);
  });

  it('names the steps for storage only if they have moved data', () => {
    const [node, phases] = [change('w1', 'replace', NEW), ['drain', 'evacuate', 'create VM', 'restore'] as Phase[]];
    assert.match(summary(node, phases), /\nw1: drain 2\.0s, VM 1\.0s, join 1\.0s\n/);
    const copied: RunEvent = { type: 'data.copied', node: 'w1', bytes: 1024 };
    assert.match(summary(node, phases, copied), /\nw1: drain 1\.0s, evacuate 1\.0s, VM 1\.0s, restore 1\.0s\n/);
  });
});

describe('the text of a plan', () => {
  it('names the nodes that it leaves out, and does not promise what waits for them', () => {
    const urn = 'urn:pulumi:lab::prox-ops::proxmoxve:download/fileLegacy:FileLegacy::image';
    const remaining = [{ urn, type: urn.split('::')[2], name: 'image', ops: ['delete'] }] as never;
    const plan = { ...planOf(plannedNode('w1')), remaining, pending: [plannedNode('w1'), plannedNode('w2')] };
    assert.match(planText(plan), /This run leaves out w2\. The run that changes the last node also deletes 1 /);
    assert.match(planText({ ...plan, pending: plan.nodes }), /After the last node, the rollout deletes 1 /);
  });

  it("announces the deletion of the user's resource only in the run that makes it", () => {
    const own = (name: string, parent?: string): ResourceChange => {
      const urn = `urn:pulumi:lab::p::dns:index:Record::${name}`;
      return { urn, type: 'user:dns:index:Record', name, ops: ['delete'], ...(parent && { parent }) };
    };
    const child = own('child', 'w1-vm');
    const remaining = [own('grandchild', child.urn), child, own('old-wiki')];
    const w1 = plannedNode('w1', { action: 'remove', urns: ['w1-vm'] });
    const announced = (pending: PlannedNode[]): string[] => {
      const plan = { ...planOf(w1), remaining, pending };
      const { ownResources } = planJson('lab', plan, PREFLIGHT) as Plan;
      const names = ownResources.map(({ name }) => name);
      for (const text of [planText(plan), planMarkdown('lab', plan, PREFLIGHT)])
        assert.equal(/Your own .*old-wiki.* will be deleted/.test(text), names.includes('old-wiki'));
      assert.match(rollPrompt(plan), new RegExp(`delete ${names.length} of your own`));
      return names;
    };
    assert.deepEqual(announced([w1]), ['grandchild', 'child', 'old-wiki']);
    assert.deepEqual(announced([w1, plannedNode('w2')]), ['grandchild', 'child']);
  });

  it('counts the time of a node with two changes once in a pull request', () => {
    const report = { ...PREFLIGHT, expected: { w1: { ms: 300_000, basis: 'earlier runs' } } };
    assert.match(planMarkdown('lab', planOf(plannedNode('w1'), plannedNode('w1')), report), /, about 5m(00s)?\.$/m);
  });

  it('names in a pull request what is deleted, as in the terminal', () => {
    const storage = { w1: [{ system: 'local', copies: 2, bytes: 0, fate: 'lost' as const }] };
    const text = planMarkdown('lab', planOf(plannedNode('w1')), { ...PREFLIGHT, storage });
    assert.match(text, /The VM of w1 will be deleted, which cannot be undone/);
    assert.match(text, /2 volumes on w1 .*will be deleted with its VM/);
  });
});
