import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inspectConfig } from '../../config/validate';
import { rawStack, REPOSITORY } from '../support/stack-files';

describe('a stack file with a key of an earlier release', () => {
  for (const value of [true, false])
    it(`opens with rollout.deleteEmptyDirData: ${value}, and warns that the key has no effect`, () => {
      const raw = rawStack(join(REPOSITORY, 'Pulumi.prod.yaml'));
      const rollout = { deleteEmptyDirData: value, drainAttempts: 7 };
      const { config, problems, doubts } = inspectConfig({ ...raw, rollout });
      assert.deepEqual([problems, config?.rollout.drainAttempts], [[], 7]);
      assert.deepEqual(
        doubts.map(({ at }) => at.join('.')),
        ['rollout.deleteEmptyDirData'],
      );
    });
});
