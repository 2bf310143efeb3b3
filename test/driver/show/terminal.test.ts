import assert from 'node:assert/strict';
import { Command, Option } from 'commander';
import { acceptSpellings, parseSeconds } from '../../../driver/cli/options';
import { rollPrompt } from '../../../driver/cli/commands/roll';
import { HEALTH_GATE_TYPE, VM_TYPE } from '../../../driver/engine/state/state';
import { EMPTY_PLAN, type PlannedNode, type Plan } from '../../../driver/plan/rollPlan';
import { changesOf } from '../../support/planner';
import { planText } from '../../../driver/show/planView';
import { resourcesText, stepText } from '../../../driver/show/resourceWords';
import { textTable } from '../../../driver/show/table';
import { BRIEF, configIn } from '../../support/typed-stacks';
import { planOf, plannedNode } from './plans';

const urn = (types: string, name: string): string =>
  `urn:pulumi:a::prox-ops::prox-ops:cluster:Cluster$${types}::${name}`;
const widthOf = (text: string): number => Math.max(...text.split('\n').map(({ length }) => length));

describe('the terminal', () => {
  it('gets no column that has neither a title nor a value', () => {
    assert.match(textTable(['secret', '', 'expires'], [['token', '', '']]), /│ secret │ expires │/);
  });

  it('gets tables that fit, with every word in one piece', () => {
    for (const columns of [2, 3, 9]) {
      const row = Array.from(
        { length: columns },
        (_, index) => `local:vm-${index}-disk-0 ${'no guest uses it '.repeat(5)}`,
      );
      const text = textTable(
        row.map(() => 'what'),
        [row],
        80,
      );
      assert.ok(widthOf(text) <= 80, text);
      assert.equal(text.match(/local:vm-\d-disk-0/g)?.length, columns);
      assert.equal(text.match(/guest/g)?.length, columns * 5);
      assert.equal(text.includes('│'), columns < 9);
    }
  });

  it('calls the installation of an older release a downgrade', () => {
    const planFor = (to: string): Plan => planOf(plannedNode('w1', { action: 'upgrade', from: 'v1.13.9', to }));
    assert.match(planText(planFor('v1.13.8')), /│ downgrade │/);
    assert.equal(rollPrompt(planFor('v1.13.8')), 'Downgrade w1?');
    assert.equal(rollPrompt(planFor('v1.13.10')), 'Upgrade w1?');
  });

  it('says which resources the end of a rollout deletes, and which it changes', () => {
    const template = (name: string, op: 'delete' | 'update'): Plan['remaining'][number] => {
      return { urn: urn(`prox-ops:template:NodeTemplates$${VM_TYPE}`, name), type: VM_TYPE, name, ops: [op] };
    };
    const remaining = [template('a', 'update'), template('b', 'delete'), template('c', 'delete')];
    assert.match(planText({ ...planOf(), remaining }), /changes 1 VM template, and deletes 2 VM templates\./);
  });

  it('shows how long each node is watched', () => {
    const nodes = [120, 30, 30].map((watch, index) => plannedNode(`w${index}`, { action: 'apply', watch }));
    const text = planText(planOf(...nodes)).replaceAll(/\s+/g, ' ');
    assert.match(text, /2m00s after w0; 30s after each/);
  });

  it('shows why one node is upgraded and the other one replaced', () => {
    const release = { from: 'v1.12.10', to: 'v1.13.10' };
    const differences: PlannedNode['differences'] = [
      { kind: 'talos', ...release },
      { kind: 'vm', path: 'clone', method: 'none' },
    ];
    const node = (name: string, role: PlannedNode['role']) => plannedNode(name, { role, ...release, differences });
    const nodes = changesOf([node('k8s-ctrl-1', 'controlplane'), node('k8s-work-14', 'worker')], configIn(BRIEF), {});
    const text = planText(planOf(...nodes));
    assert.ok(text.indexOf('\n') < 80, text);
    assert.match(text, /k8s-ctrl-1: Talos v1.12.10 -> v1.13.10; .*only control plane/);
    assert.match(text, /k8s-work-14: Talos v1.12.10 -> v1.13.10; a new VM/);
  });

  it('says which VMs are deleted, and does not count what exists only in the state', () => {
    const node = (name: string, action: PlannedNode['action']) => plannedNode(name, { action });
    const remaining = [
      { urn: urn(`prox-ops:node:TalosNode$${HEALTH_GATE_TYPE}`, 'w1-turn'), type: HEALTH_GATE_TYPE, ops: ['update'] },
    ] as Plan['remaining'];
    const text = (...nodes: PlannedNode[]) =>
      planText({ ...EMPTY_PLAN, nodes, remaining })
        .split('\n')
        .at(-1);
    assert.equal(text(), 'Nothing changes in the cluster: prox-ops only updates its own records.');
    assert.equal(text(node('w1', 'remove')), 'The VM of w1 will be deleted, which cannot be undone.');
    assert.equal(
      text(node('w1', 'add'), node('w2', 'upgrade')),
      'The nodes change in this order, one at a time. w2 keeps its VM.',
    );
  });

  it("names resources in an operator's words, and leaves out those of the engine", () => {
    const created = (type: string, name: string): string | undefined =>
      stepText({ op: 'create', urn: urn(`prox-ops:node:TalosNode$${type}`, name) });
    assert.equal(created(VM_TYPE, 'w1-vm'), 'created VM w1');
    assert.equal(created(HEALTH_GATE_TYPE, 'w1-turn'), 'w1 has joined the cluster');
    assert.equal(created('pulumi:providers:command', 'default_1_2_1'), undefined);
    assert.equal(created('pulumi-nodejs:dynamic/prox-ops:LinstorEvacuation', 'w1-evacuation'), undefined);
    const types = [VM_TYPE, VM_TYPE, 'proxmoxve:download/file:File'];
    assert.equal(
      resourcesText(types.map((type) => ({ urn: urn(`prox-ops:template:NodeTemplates$${type}`, 'a') }))),
      '2 VM templates and 1 Talos image',
    );
  });

  it('takes choices and durations in options as the stack file does', () => {
    const command = new Command().exitOverride().addOption(new Option('--role <role>').choices(['controlplane']));
    acceptSpellings(command);
    assert.deepEqual(command.parse(['--role', 'Control-Plane'], { from: 'user' }).opts(), { role: 'controlplane' });
    assert.deepEqual(['90', '1m30s'].map(parseSeconds), [90, 90]);
    assert.throws(() => parseSeconds('soon'), /a duration like 10m/);
  });
});

describe('a plan that only prepares something', () => {
  it('says that no node changes', () => {
    const role = {
      urn: urn('kubernetes:rbac.authorization.k8s.io/v1:ClusterRole', 'role'),
      type: 'ClusterRole',
      ops: ['update'],
    };
    assert.match(planText({ ...EMPTY_PLAN, prepare: [role as never] }), /^No node changes\.\n.*ClusterRole/);
  });
});
