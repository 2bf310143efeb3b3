import assert from 'node:assert/strict';
import type { ResourceChange } from '../../../driver/engine/pulumi/changes';
import { CONFIGURATION_TYPE, VM_TYPE } from '../../../driver/engine/state/state';
import { needsOnlyConfirmed, permissionsOf } from '../../../driver/plan/permissions';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { differing } from '../../support/planner';

const vm = (more: Partial<ResourceChange>): ResourceChange => ({
  urn: 'vm',
  type: VM_TYPE,
  name: 'vm',
  node: 'w1',
  ops: ['same'],
  ...more,
});
const of = (nodes: Partial<PlannedNode>[], changes: ResourceChange[] = []) =>
  permissionsOf({ nodes: nodes.map(differing), remaining: [], changes });

describe('what a plan permits', () => {
  it('is the most that a change of the node needs, even if the engine would replace it', () => {
    const changes = [{ action: 'apply' }, { action: 'upgrade' }, { action: 'kubernetes' }] as const;
    assert.deepEqual(of([...changes], [vm({ ops: ['replace'] })]), { w1: { upTo: 'stop' } });
  });

  it('is nothing for a node that differs and is left out', () => {
    assert.deepEqual(of([], [vm({ ops: ['replace'] })]), {});
  });

  it('is a new configuration for a node that only has remaining changes', () => {
    const remaining = [vm({ type: CONFIGURATION_TYPE, ops: ['update'] })];
    assert.deepEqual(permissionsOf({ nodes: [], remaining, changes: [] }), { w1: { upTo: 'configure' } });
  });

  it('spares the VM of an unfinished node, unless the preview replaces it or the node is rolled back', () => {
    assert.deepEqual(of([{ action: 'finish' }], [vm({})]), { w1: { upTo: 'stop', inRollback: 'delete' } });
    assert.deepEqual(of([{ action: 'add' }], [vm({ ops: ['replace'] })]), { w1: { upTo: 'delete' } });
  });

  it('does not cover a later plan with a harsher method or another node', () => {
    const later = [{ action: 'apply' }, { action: 'replace' }, { action: 'apply', name: 'w2' }] as const;
    assert.deepEqual(
      later.map((node) => needsOnlyConfirmed(of([node]), of([{ action: 'reboot' }]))),
      [true, false, false],
    );
  });
});
