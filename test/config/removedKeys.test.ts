import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inspectConfig } from '../../config/validate';
import { rawStack, REPOSITORY } from '../support/stack-files';

describe('a stack file with a key of an earlier release', () => {
  const inspect = (deleteEmptyDirData: unknown) =>
    inspectConfig({
      ...rawStack(join(REPOSITORY, 'Pulumi.prod.yaml')),
      rollout: { deleteEmptyDirData, drainAttempts: 7 },
    });
  const keysOf = (problems: { at: PropertyKey[] }[]) => problems.map(({ at }) => at.join('.'));

  it('opens with rollout.deleteEmptyDirData: true, and warns that the key has no effect', () => {
    const { config, problems, doubts } = inspect(true);
    assert.deepEqual(
      [problems, config?.rollout.drainAttempts, keysOf(doubts)],
      [[], 7, ['rollout.deleteEmptyDirData']],
    );
  });

  for (const value of [false, 'false', 'no'])
    it(`is refused with rollout.deleteEmptyDirData: ${JSON.stringify(value)}, which has protected data`, () => {
      const { problems, doubts } = inspect(value);
      assert.deepEqual([keysOf(problems), doubts], [['rollout.deleteEmptyDirData'], []]);
    });
});
