import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { completionScript } from '../../../driver/cli/completion';
import { buildProgram } from '../../../driver/cli/program';

describe('prox-ops completion', () => {
  const program = buildProgram('0.0.0');

  /** What bash offers for the last word of a command line. */
  function offered(line: string): string[] {
    const words = line.split(' ');
    const variables = `COMP_WORDS=(${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length - 1}`;
    const script = `${completionScript(program, 'bash')}\n${variables}; _prox_ops; printf '%s\\n' "\${COMPREPLY[@]}"`;
    const { status, stdout, stderr } = spawnSync('bash', ['-c', script], { encoding: 'utf8' });
    assert.deepEqual([status, stderr], [0, '']);
    return stdout.trim().split('\n');
  }

  it('offers the commands that begin like the last word', () => {
    assert.deepEqual(offered('prox-ops ro'), ['roll', 'rollback']);
    assert.deepEqual(offered('prox-ops secrets --cwd /tmp ex'), ['export']);
  });

  it('offers the options and fixed arguments of a command, also after other words', () => {
    assert.deepEqual(offered('prox-ops roll --nodes roll --par'), ['--parallel']);
    assert.deepEqual(offered('prox-ops completion '), ['bash', 'zsh', 'fish', '--help']);
  });

  it('quotes descriptions for fish', () => {
    const line = /^complete .*-l proxmox-token .*$/m.exec(completionScript(program, 'fish'))?.[0];
    assert.match(line ?? '', /= "secrets rotate"' -l proxmox-token -d 'file with a new API token/);
    assert.match(completionScript(program, 'fish'), /file with the archive\\'s passphrase/);
  });
});
