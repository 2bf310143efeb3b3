import assert from 'node:assert/strict';
import type { Change } from '../../../driver/engine/changes';
import type { StateEntry } from '../../../driver/engine/deployment';
import { withEarlyDeletions } from '../../../driver/plan/earlyDeletions';
import type { PlannedNode } from '../../../driver/plan/plan';

describe('resources that a rollout deletes', () => {
  const state = [
    { urn: 'template' },
    { urn: 'c1', dependencies: ['template'] },
    { urn: 'w1', dependencies: ['template'] },
    { urn: 'kubeconfig', dependencies: ['c1'] },
    { urn: 'provider', propertyDependencies: { kubeconfig: ['kubeconfig'] } },
    { urn: 'role', provider: 'provider::id' },
    { urn: 'chart', provider: 'provider::id' },
  ] as unknown as StateEntry[];
  const ops = { template: 'delete', role: 'delete', chart: 'update' };
  const remaining = Object.entries(ops).map(([urn, op]) => ({ urn, ops: [op] }) as Change);

  function order(node: string): string[][] {
    const plan = withEarlyDeletions({ nodes: [{ urns: [node] } as PlannedNode], prepare: [], remaining }, state);
    return [plan.prepare, plan.remaining].map((changes) => changes.map(({ urn }) => urn));
  }

  it('go first if they depend on a node that changes', () => {
    assert.deepEqual(order('c1'), [['role'], ['template', 'chart']]);
  });

  it('go last otherwise', () => {
    assert.deepEqual(order('w1'), [[], ['template', 'role', 'chart']]);
  });
});
