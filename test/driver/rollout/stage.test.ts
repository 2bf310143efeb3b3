import assert from 'node:assert/strict';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { lifecycleType, STEP } from '@prox-ops/operations/runtime/contract/table';
import { DATA_DISK_TYPE, IDENTITY_TYPE, StackState, VM_TYPE } from '../../../driver/engine/state/state';
import { isBeingReplaced, nodeStage, type Stage } from '../../../driver/rollout/node/stage';

const NODE = { name: 'w1' };
const TYPES = {
  disk: DATA_DISK_TYPE,
  vm: VM_TYPE,
  ready: lifecycleType(STEP.NodeReady),
  drain: lifecycleType(STEP.NodeDrain),
  gate: lifecycleType(STEP.HealthGate),
};
type Part = keyof typeof TYPES;

/** `new`: a replacement has created it again. `undated`: prox-ops has written its entry. Unnamed parts are those of the first join. */
type Parts = Partial<Record<Part, 'deleted' | 'missing' | 'new' | 'new, deleted' | 'undated' | 'undated, deleted'>>;

function stateWith(parts: Parts, node: object = NODE): StackState {
  const entry = (type: string, more: object = {}): { urn: string; type: string } => ({
    urn: `urn:pulumi:lab::p::prox-ops:node:TalosNode$${type}::w1-vm`,
    type,
    ...{ parent: 'urn:pulumi:lab::p::prox-ops:node:TalosNode::w1', inputs: { node }, ...more },
  });
  const resources = Object.entries(TYPES).flatMap(([part, type], order) => {
    const how = parts[part as Part] ?? '';
    const created = `2026-0${how.startsWith('new') ? 3 : 1}-01T10:0${order}:00.123456789Z`;
    const more = { ...(!how.startsWith('undated') && { created }), pendingReplacement: how.endsWith('deleted') };
    return how === 'missing' ? [] : entry(type, more);
  });
  return new StackState({ version: 3, deployment: { resources: [entry(IDENTITY_TYPE), ...resources] } });
}

const DRAINED = { gate: 'deleted', drain: 'deleted' } as const;
const LEFT = { ...DRAINED, ready: 'deleted' } as const;
const NO_STEPS = { gate: 'missing', drain: 'missing', ready: 'missing' } as const;
const leaseOf = (node: string): RolloutLease => ({ inProgress: [{ node, step: 'drain' }] }) as RolloutLease;

/** `returns`: it can return to service without an update. */
const CASES: [title: string, parts: Parts, stage: Stage, returns: boolean, lease?: RolloutLease][] = [
  ['has all of its steps', {}, 'inService', true],
  ['waits while the lease names another one', {}, 'inService', true, leaseOf('w2')],
  ['only the lease names', {}, 'leased', true, leaseOf('w1')],
  ['has a VM, and has never joined', NO_STEPS, 'incomplete', false],
  ['was drained for its removal', { gate: 'missing', drain: 'missing' }, 'incomplete', false, leaseOf('w1')],
  ['has lost its VM in its removal', { ...NO_STEPS, vm: 'missing' }, 'absent', false],
  ['was drained for its replacement', DRAINED, 'leaving', true, leaseOf('w1')],
  ['was drained, and has lost its data disk', { ...DRAINED, disk: 'deleted' }, 'leaving', false],
  ['has passed its last check', LEFT, 'pastLastCheck', true],
  [
    'was adopted, and has passed its last check',
    { vm: 'undated', gate: 'undated, deleted', ready: 'undated, deleted' },
    'pastLastCheck',
    true,
  ],
  ['has lost its VM in its replacement', { ...LEFT, vm: 'deleted' }, 'vmGone', false],
  ['has lost its VM before any step', { vm: 'deleted' }, 'vmGone', false],
  ['has its new VM', { ...LEFT, vm: 'new' }, 'unjoined', false],
  [
    'was adopted, and has its new VM',
    { vm: 'new', gate: 'undated, deleted', ready: 'undated, deleted' },
    'unjoined',
    false,
  ],
  ['is Ready on its new VM', { ...DRAINED, vm: 'new', ready: 'new' }, 'joining', false],
  ['leaves again for a rollback', { ...DRAINED, vm: 'new', ready: 'new, deleted' }, 'pastLastCheck', false],
  ['has lost its VM in a refresh', { vm: 'missing' }, 'vmForgotten', false],
];

describe('the stage of a node', () => {
  for (const [title, parts, stage, returns, lease] of CASES)
    it(`is ${stage} for one that ${title}`, () => {
      const found = nodeStage(stateWith(parts), lease, 'w1');
      assert.deepEqual([found.stage, found.unchanged], [stage, returns ? NODE : undefined]);
      assert.equal(isBeingReplaced(found), !['inService', 'leased', 'incomplete', 'absent'].includes(stage));
    });

  it('does not take a physical machine for one that has lost its VM', () => {
    assert.equal(nodeStage(stateWith({ vm: 'missing' }, { ...NODE, metal: true }), undefined, 'w1').stage, 'inService');
  });

  it('lists the steps that the engine will not run again, in the order of a leave', () => {
    const { leftSteps } = nodeStage(stateWith(LEFT), undefined, 'w1');
    assert.deepEqual(leftSteps, [STEP.HealthGate, STEP.NodeDrain, STEP.NodeReady]);
  });
});
