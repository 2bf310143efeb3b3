import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { REPOSITORY } from '../../support/stack-files';

/** Runs the command, which finds no project, and then prints what it would suggest. */
const SCRIPT = `
  const { proxOps, runningCommand } = require('@prox-ops/operations/runtime/remedy');
  require('./build/driver/cli/program.js').buildProgram('0.0.0').parseAsync(process.argv.slice(1), { from: 'user' })
    .then(() => console.log(runningCommand().name + ': ' + proxOps('roll')));`;

describe('the running command', () => {
  it('gives its stack and its directory to the commands that it suggests', () => {
    const args = ['-e', SCRIPT, 'config', 'check', '-s', 'prod', '-C', "/Bob's lab"];
    const { stdout } = spawnSync(process.execPath, args, { cwd: REPOSITORY, encoding: 'utf8' });
    assert.equal(stdout, "config check: npx prox-ops roll --stack prod --cwd '/Bob'\\''s lab'\n");
  });
});
