import assert from 'node:assert/strict';
import { diffStep as diffBracket, UNKNOWN } from '../../../operations/src/lifecycle/diff';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import type { Harm } from '../../../operations/src/runtime/contract/permission';
import { stepsOf } from '../../../operations/src/runtime/contract/table';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

const planned = (node: string, upTo: Harm) =>
  runEnvironment({ update: { isHeldToPlan: true }, nodes: { [node]: { permission: { upTo } } } });

describe('the permission of a run', () => {
  for (const step of stepsOf('worker'))
    it(`lets the step ${step} neither begin nor plan a deletion that it does not have`, async () => {
      const world = new World();
      const { ctx, deps } = world.run('run-1');
      const olds = world.inputs('w1');
      const diff = (env: Record<string, string>) =>
        diffBracket(step, olds, { ...olds, vm: UNKNOWN }, deps.processes, env, new UpdateMemory());
      for (const env of [planned('w1', 'stop'), planned('w2', 'delete')]) {
        assert.throws(() => diff(env), /w1 keeps its VM/);
        await expectStepError(world.clock.run(leave(step, olds, ctx, { ...deps, env })), /w1 keeps its VM/);
      }
      assert.equal(world.lease(), undefined);
      assert.deepEqual(diff(planned('w1', 'delete')).replaces, ['vm']);
    });

  for (const [action, tooLittle, enough, refusal] of [
    ['kubernetes', 'nothing', 'configure', /w1 keeps its configuration/],
    ['drain', 'configure', 'drain', /w1 was not drained/],
    ['reboot', 'drain', 'stop', /w1 was not stopped/],
  ] as const)
    it(`lets the driver ${enough} a node only if the plan says so`, async () => {
      const world = new World();
      const { ctx, deps } = world.run('run-1');
      const begin = (upTo: Harm) =>
        world.clock.run(leave('turn', world.inputs('w1'), { ...ctx, change: { action }, permission: { upTo } }, deps));
      await expectStepError(begin(tooLittle), refusal);
      assert.equal(world.lease(), undefined);
      await begin(enough);
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
    });
});
