import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { REPOSITORY } from '../../support/stack-files';
import { emptyProject } from '../features/backup/sample';

describe('pulumi in a shell that prox-ops env has prepared', () => {
  const folder = emptyProject();
  const at = (name: string): string => join(folder.directory, name);

  /** @param end the last line of the stand-in for the CLI. */
  function pulumi(end: string, temporary = 'tmp') {
    for (const name of ['bin', temporary]) mkdirSync(at(name));
    const script = `#!/bin/sh\necho key > "$TMPDIR/kubeconfig1"; ls -ld "$TMPDIR"; printf '%s|' "$@"; cat\n${end}\n`;
    writeFileSync(at('bin/pulumi'), script, { mode: 0o700 });
    const shell = join(REPOSITORY, 'driver/bin/shell');
    const PATH = [shell, shell, at('bin'), dirname(process.execPath), '/usr/bin', '/bin'].join(':');
    const env = { PATH, TMPDIR: at(temporary) };
    const result = spawnSync('pulumi', ['up', 'two words'], { env, input: 'yes', encoding: 'utf8', timeout: 60_000 });
    return { ...result, left: readdirSync(at(temporary)) };
  }

  it('gets a private temporary folder, and leaves no kubeconfig', () => {
    const { stdout, status, left } = pulumi('exit 7');
    assert.match(stdout, /^drwx------.*\/tmp\/prox-ops-secret-\d+-\w+\nup\|two words\|yes$/);
    assert.deepEqual([status, left], [7, []]);
  });

  for (const name of ['SIGINT', 'SIGTERM', 'SIGKILL'])
    it(`leaves none after ${name}`, () => {
      const { signal, left } = pulumi(`kill -${name.slice(3)} $$`);
      assert.deepEqual([signal, left], [name, []]);
    });

  it('keeps the folder of a prox-ops command, through which a run stops its steps', () => {
    assert.deepEqual(pulumi('', 'prox-ops.Ab12Cd').left, ['kubeconfig1']);
  });
});
