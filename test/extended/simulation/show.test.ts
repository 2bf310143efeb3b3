import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runProgram } from '../../../tools/process';
import { REPOSITORY } from '../../support/stack-files';

describe('the simulated rollout that npm start shows', () => {
  it('has the plan, the steps and the summary of a rollout that replaces every node', async () => {
    const args = ['--require', 'tsx/cjs', join(REPOSITORY, 'test/simulation/show.ts')];
    const { code, stdout, stderr } = await runProgram(process.execPath, args, { cwd: REPOSITORY });
    assert.deepEqual([code, stderr], [0, '']);
    assert.match(stdout, /│ 7 │ w4 .* replace │[^]*^12:\d\d:\d\d w4 \(7 of 7\)[^]*done in \d+m/m);
    assert.equal(stdout.match(/│ replaced │/g)?.length, 7);
    assert.doesNotMatch(stdout, /undefined|NaN/);
  });
});
