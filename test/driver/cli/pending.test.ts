import assert from 'node:assert/strict';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { exitCodeOfPlan, exitCodeOfStatus } from '../../../driver/cli/pending';
import { situation, type SituationFinding } from '../../../driver/cli/situation/read';
import { EMPTY_PLAN, type Plan } from '../../../driver/plan/rollPlan';
import { manualChange } from '../../../driver/plan/drift/manualChange';
import type { StackStatus } from '../../../driver/plan/stackStatus';
import { unanswered } from '../../../driver/plan/unanswered';
import { planText } from '../../../driver/show/planView';
import { StackFile } from '../../simulation/stackFile';
import { statusWith } from './sampleStatus';

const EDIT = { node: 'w1', of: 'release', setting: 'talos', found: 'v1.12.4', wanted: 'v1.13.0' } as const;
const BY_HAND = manualChange(EDIT, { undo: { text: 'To undo it: this' } });
const NODE_OUT = { inProgress: [{ node: 'w1' }] } as RolloutLease;
const NOT_KNOWN = { exitCode: 1, message: /^It is not known whether something is pending\./ };

describe('status --exit-code', () => {
  const codeOf = (status: Partial<StackStatus>, found?: SituationFinding): number =>
    exitCodeOfStatus(statusWith(status), found);

  it('is 0 if all nodes were read and none differs', () => assert.equal(codeOf({}), 0));

  it('is 7 for an edit and for a change by hand', () => {
    assert.deepEqual([codeOf({ edits: [EDIT] }), codeOf({ manualChanges: [BY_HAND] })], [7, 7]);
  });

  it('is 7 while a node is out of service', () => {
    assert.equal(codeOf({ state: { nodes: [], lease: NODE_OUT } }), 7);
    assert.equal(codeOf({}, situation('half rolled', '')), 7);
  });

  it('is 1 for a node that does not answer, unless another one differs', () => {
    assert.throws(() => codeOf({ unread: ['w2'] }), NOT_KNOWN);
    assert.equal(codeOf({ unread: ['w2'], edits: [EDIT] }), 7);
  });
});

describe('plan --exit-code', () => {
  type Known = Parameters<typeof exitCodeOfPlan>[1];
  const codeOf = (plan: Partial<Plan>, known: Partial<Known> = {}, mayBeOutdated = false): Promise<number> =>
    exitCodeOfPlan(
      { ...EMPTY_PLAN, ...plan },
      { machines: { edits: [], manualChanges: [], unread: [] }, lease: undefined, ...known },
      () => Promise.resolve(mayBeOutdated),
    );

  it('is 0 if everything was read and nothing differs', async () => assert.equal(await codeOf({}), 0));

  for (const part of ['nodes', 'prepare', 'remaining', 'removed', 'components', 'takenBack', 'manualChanges'])
    it(`is 7 for a plan with ${part}`, async () => assert.equal(await codeOf({ [part]: [{}] }), 7));

  it('is 7 for a change by hand, and while a node is out of service', async () => {
    assert.equal(await codeOf({}, { machines: { edits: [], manualChanges: [BY_HAND], unread: [] } }), 7);
    assert.equal(await codeOf({}, { lease: NODE_OUT }), 7);
  });

  it('does not count the warning about a silent node as a difference, nor does the text', async () => {
    const silent = unanswered(new StackFile({ nodes: [] }).read(), 'w1', 'what was changed', 'no route')[0]!;
    const changed = { ...silent, code: 'changed-by-hand' as const, node: 'w2' };
    const known = { machines: { edits: [], manualChanges: [], unread: ['w1'] } };
    await assert.rejects(codeOf({ manualChanges: [silent] }, known), NOT_KNOWN);
    assert.equal(await codeOf({ manualChanges: [silent, changed] }, known), 7);
    const plan = EMPTY_PLAN;
    assert.match(planText({ ...plan, manualChanges: [silent] }), /but w1 could not be compared with the stack file\.$/);
    assert.match(planText({ ...plan, manualChanges: [silent, changed] }), /but w2 differs from/);
  });

  it('is 1 if Kubernetes, a machine or the components could not be read', async () => {
    await assert.rejects(codeOf({}, { machines: undefined }), NOT_KNOWN);
    await assert.rejects(codeOf({}, { machines: { edits: [], manualChanges: [], unread: ['w1'] } }), NOT_KNOWN);
    await assert.rejects(codeOf({}, {}, true), NOT_KNOWN);
  });
});
