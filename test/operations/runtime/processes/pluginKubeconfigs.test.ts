import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryFolder } from '../../../tools/fakes';

const CLEANER = require.resolve('@prox-ops/operations/runtime/processes/pluginKubeconfigs');

describe("the removal of the plugin's kubeconfigs after a direct run", function () {
  this.timeout(120_000);
  const folder = temporaryFolder();

  it('spares a file that may be that of another running engine, until that has ended', async () => {
    const left = (): string[] => readdirSync(folder.path).filter((name) => name.startsWith('kubeconfig'));
    const write = (name: string, time: number): void => {
      writeFileSync(join(folder.path, name), 'admin@home');
      utimesSync(join(folder.path, name), new Date(time), new Date(time));
    };
    symlinkSync('/bin/sh', join(folder.path, 'pulumi'));
    const engineWith = (TMPDIR: string) => spawn(join(folder.path, 'pulumi'), ['-c', 'read line'], { env: { TMPDIR } });
    const [other, elsewhere] = [engineWith(folder.path), engineWith('/elsewhere')];
    await Promise.all([once(other, 'spawn'), once(elsewhere, 'spawn')]);
    try {
      const hourAgo = Date.now() - 3_600_000;
      write('kubeconfig11111', Date.now());
      write('kubeconfig22222', hourAgo + 1000);
      const cleaner = spawn(process.execPath, [CLEANER, String(hourAgo)], { env: { TMPDIR: folder.path } });
      const ended = once(cleaner, 'exit');
      while (left().includes('kubeconfig22222')) await sleep(20);
      assert.deepEqual(left(), ['kubeconfig11111']);
      // A run that begins later removes its own file.
      write('kubeconfig33333', Date.now());
      other.kill('SIGKILL');
      await ended;
      assert.deepEqual(left(), ['kubeconfig33333']);
    } finally {
      for (const engine of [other, elsewhere]) engine.kill('SIGKILL');
    }
  });
});
