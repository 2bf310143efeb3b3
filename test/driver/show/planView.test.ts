import assert from 'node:assert/strict';
import { findingsAbout } from '@prox-ops/operations/runtime/finding';
import { planText } from '../../../driver/show/planView';
import { planOf, PREFLIGHT, plannedNode } from './plans';

describe('what a plan says about a volume that the next VM lacks', () => {
  const storage = { w1: [{ system: 'local volumes', copies: 1, bytes: 0, fate: 'lost' as const }] };
  const left = findingsAbout('storage').warning('data-disk-left', { node: 'w1', object: 'data disk', message: '' });

  it('is that it will be deleted, unless the data disk stays on its host', () => {
    const plan = planOf(plannedNode('w1'));
    assert.match(planText(plan, { ...PREFLIGHT, storage }), /\(local volumes\) will be deleted with its VM/);
    assert.match(planText(plan, { ...PREFLIGHT, storage, warnings: [left] }), /\(local volumes\) will be missing/);
  });
});
