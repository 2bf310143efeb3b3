import assert from 'node:assert/strict';
import { rollPrompt } from '../../../driver/cli/commands/roll';
import { EMPTY_PLAN, type PlannedNode } from '../../../driver/plan/rollPlan';
import { PLAIN } from '../../support/planner';

describe('the question before a rollout', () => {
  const nodes = (action: PlannedNode['action'], ...names: string[]) =>
    names.map((name) => ({ name, action, ...PLAIN }) as PlannedNode);

  it('names what happens to a single node', () => {
    assert.equal(rollPrompt({ ...EMPTY_PLAN, nodes: nodes('remove', 'home-work-2') }), 'Remove home-work-2?');
    assert.equal(rollPrompt({ ...EMPTY_PLAN, nodes: nodes('restart', 'w1') }), 'Restart w1?');
    assert.equal(rollPrompt({ ...EMPTY_PLAN, nodes: nodes('kubernetes', 'c1', 'c1') }), 'Update Kubernetes on c1?');
  });

  it('names each kind of change, and counts many nodes', () => {
    const plan = { ...EMPTY_PLAN, nodes: [...nodes('add', 'c2', 'c3'), ...nodes('replace', 'w1', 'w2', 'w3', 'w4')] };
    assert.equal(rollPrompt(plan), 'Add c2 and c3, and replace 4 nodes, one node at a time?');
    assert.match(rollPrompt(plan, 2), /4 nodes, up to 2 workers at the same time\?$/);
  });

  it('names what is cleaned up or taken back first', () => {
    assert.equal(rollPrompt({ ...EMPTY_PLAN, removed: ['VM 111 (w1)'] }), 'Delete the incomplete VM 111 (w1)?');
    assert.equal(rollPrompt({ ...EMPTY_PLAN, takenBack: ['w1'] }), 'Give w1 the previous settings back?');
  });
});
