import assert from 'node:assert/strict';
import { configWarnings } from '../../config/advice/advice';
import type { StackConfig } from '../../config/schema';
import { planChanges } from '../../config/planner/planner';
import { validate } from '../../config/validate';
import type { PlannedNode } from '../../driver/plan/rollPlan';
import { failureFindings } from '../../driver/plan/rules/failures';
import { Recording } from '../components/support/recording';
import { BIOS, differing } from '../support/planner';
import { smallStack } from '../support/small-stack';

const W1 = { role: 'worker', vmId: 121, host: 'pve', address: '192.0.2.21' };

function withWorker(hardware: object): StackConfig {
  const raw = smallStack({ addons: { driverAccess: false } });
  return validate({ ...raw, nodes: { ...(raw['nodes'] as object), w1: { ...W1, hardware } } });
}

describe('a VM below the least sizes', () => {
  const REFUSAL = /^w1 cannot get a new VM, because a system disk of 8 GiB .* hardware\.disk to 10 or more\./;
  const plan = (disk: number, change: Partial<PlannedNode>) =>
    planChanges([differing({ to: 'v1.13.0', ...change })], withWorker({ disk }), {});

  it('gets a minor release in place if its disk is smaller than a clone', () => {
    const actions = [8, 10].map((disk) => plan(disk, {}).nodes.map(({ action }) => action));
    assert.deepEqual([actions, plan(8, {}).impossible], [[['upgrade'], ['replace']], []]);
    assert.match(configWarnings(withWorker({ disk: 8 }))[0]?.message ?? '', REFUSAL);
  });

  it('is neither replaced nor created with such a disk, also not by a direct pulumi up', async () => {
    assert.match(plan(8, { differences: [BIOS] }).impossible.join(), REFUSAL);
    assert.match(plan(8, { action: 'add', from: undefined }).impossible.join(), REFUSAL);
    const recording = await Recording.of(withWorker({ disk: 8 }));
    assert.match(String(recording.get('w1-identity').inputs['noNewVm']), REFUSAL);
    assert.equal(recording.get('w1-vm').opts.hooks?.beforeCreate?.[0]?.name, 'w1-has-disk-image');
    assert.equal(recording.get('c1-identity').inputs['noNewVm'], undefined);
  });

  it('gets a warning for little memory, which blocks only a new node', async () => {
    const severities = async (memory: number, ...joined: string[]): Promise<string[]> => {
      const state = { joinedNodes: () => joined.map((name) => ({ name })) as never, ofNode: () => [] };
      const known = { config: withWorker({ memory }), state };
      return (await failureFindings({ workspace: { workDir: '.' } } as never, known)).map(({ severity }) => severity);
    };
    assert.deepEqual(
      [await severities(1536, 'c1', 'w1'), await severities(1536, 'c1'), await severities(2048, 'c1')],
      [['warning'], ['blocker'], []],
    );
  });
});
