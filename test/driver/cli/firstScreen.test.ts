import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { EXAMPLES } from '../../../driver/cli/examples';
import { FIRST_COMMANDS, unknownCommandText } from '../../../driver/cli/firstScreen';
import { buildProgram } from '../../../driver/cli/program';
import { REPOSITORY } from '../../support/stack-files';

describe('the first screen', () => {
  const proxOps = (...words: string[]) =>
    spawnSync(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...words], { encoding: 'utf8' });

  it('fits a terminal of 80 by 25, and fails a script that has lost its command', () => {
    const { stdout, status } = proxOps();
    const lines = stdout.trimEnd().split('\n');
    assert.ok(lines.length < 25 && lines.every(({ length }) => length <= 80), stdout);
    assert.match(stdout, /init[^]*roll[^]*--help[^]*docs\. Begin with tutorial\.md/);
    assert.equal(status, 1);
  });

  it('names only commands that exist', () => {
    const named = Object.values(FIRST_COMMANDS).flatMap((entries) => entries.map(([words]) => words));
    assert.deepEqual(
      named.filter((words) => !(words.replace(/ [A-Z]+$/, '') in EXAMPLES)),
      [],
    );
  });

  it('suggests a command for a typo or the word of another tool, but not for any word', () => {
    const guess = (typed: string) => /Did you mean '(.*?)'/.exec(unknownCommandText(buildProgram('0'), typed))?.[1];
    const typed = ['upgade', 'update', 'Status', 'kubeconfg', 'drain', 'ls', 'photos'];
    assert.deepEqual(typed.map(guess), ['roll', 'roll', 'status', 'kubeconfig', 'host drain', undefined, undefined]);
    const { stderr, status } = proxOps('upgade');
    assert.deepEqual([status, stderr.startsWith("prox-ops: There is no command 'upgade'.")], [1, true]);
  });

  it('begins the help of roll with its common options', () => {
    assert.match(proxOps('roll', '--help').stdout, /\n\nCommon options:\n +-y, --yes.*\n +--nodes[^]*--metrics-file/);
  });
});
