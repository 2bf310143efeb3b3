import assert from 'node:assert/strict';
import type { OpType } from '@pulumi/pulumi/automation';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE } from '../../../driver/engine/state/state';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import type { PolicyReport } from '../../../driver/policyCheck/check';
import { reportJson } from '../../../driver/policyCheck/json';
import { markdownReport } from '../../../driver/policyCheck/markdown';
import { asRolledOut, plannedChanges } from '../../../driver/policyCheck/plannedChanges';
import { linesOf, textReport } from '../../../driver/policyCheck/text';

const REPLACED: OpType[] = ['delete-replaced', 'replace', 'create-replacement'];
const TEMPLATE: ResourceChange = {
  urn: `urn:pulumi:home::home::prox-ops:cluster:Cluster$prox-ops:template:VmTemplate$${VM_TYPE}::template-a-vm`,
  type: VM_TYPE,
  name: 'template',
  ops: ['create'],
};

const resources = (node: string, vm: OpType[], config = vm): ResourceChange[] => [
  { urn: `${node}-vm`, type: VM_TYPE, name: `${node}-vm`, node, ops: vm },
  { urn: `${node}-config`, type: CONFIGURATION_TYPE, name: `${node}-config`, node, ops: config },
];

const planned = (name: string, action: PlannedNode['action'], more: Partial<PlannedNode> = {}) =>
  ({
    name,
    action,
    vm: {},
    from: 'v1.13.9',
    to: 'v1.13.9',
    differences: [{ kind: 'schematic' }],
    ...more,
  }) as PlannedNode;

function report(changes: ResourceChange[], nodes: PlannedNode[], remaining: ResourceChange[] = []): PolicyReport {
  const made = plannedChanges(asRolledOut(changes, { nodes, prepare: [TEMPLATE], remaining }));
  return { stack: 'home', resources: 9, changes: made, rollout: nodes, findings: [], postponed: [] };
}

const actions = ({ changes }: PolicyReport) => changes.map(({ action, name }) => `${action} ${name}`);

describe('the report of check --roll', () => {
  const lines = linesOf('Pulumi.home.yaml', '');

  it('replaces nothing of a node that keeps its VM, in any format', () => {
    const nodes = [planned('c1', 'upgrade'), planned('c1', 'kubernetes'), planned('w1', 'restart')];
    const found = report([TEMPLATE, ...resources('c1', REPLACED), ...resources('w1', REPLACED)], nodes);
    const [markdown, text, json] = [markdownReport(found, lines), textReport(found, lines), reportJson(found)];
    for (const one of [markdown, text, JSON.stringify(json)]) assert.doesNotMatch(one, /replace/);
    assert.match(markdown, /<summary>upgrade 1 node, .*restart 1 node, 1 to create</);
    assert.match(
      markdown,
      /\| the cluster \| \*\*create\*\* template \|\n\| c1 \| \*\*upgrade\*\* .*\*\*kubernetes\*\*/,
    );
    assert.match(text, /\n {2}c1: upgrade \(.*\n {2}c1: kubernetes \(.*\n {2}w1: restart \(/);
    assert.deepEqual(
      json.nodes?.map(({ name, action }) => `${action} ${name}`),
      ['upgrade c1', 'kubernetes c1', 'restart w1'],
    );
    assert.deepEqual(actions(found).slice(0, 3), ['create template', 'update c1-vm', 'update c1-config']);
  });

  it('replaces a VM that only the planner replaces', () => {
    for (const node of [planned('w1', 'replace'), planned('w1', 'finish', { vm: { loss: 'gone' } })]) {
      const found = report(resources('w1', ['same'], ['update']), [node]);
      assert.deepEqual(actions(found), ['replace w1-vm', 'update w1-config']);
      assert.match(markdownReport(found, lines), /\| w1 \| \*\*replace\*\*/);
    }
  });

  it('keeps new and removed nodes and harmless updates, but no change that the planner refuses', () => {
    const tags = resources('w3', ['update'], ['same']);
    const changes = [
      ...resources('w1', ['create']),
      ...resources('w2', ['delete']),
      ...tags,
      ...resources('w4', REPLACED),
    ];
    assert.deepEqual(actions(report(changes, [planned('w1', 'add'), planned('w2', 'remove')], tags)), [
      'create w1-vm',
      'create w1-config',
      'delete w2-vm',
      'delete w2-config',
      'update w3-vm',
    ]);
  });
});
