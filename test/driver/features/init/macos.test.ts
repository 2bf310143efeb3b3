import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keychainStep } from '../../../../driver/features/init/keychain';
import { parseArp } from '../../../../operations/src/clients/neighbours';

describe('prox-ops init on macOS', () => {
  it('prints a command for the keychain, with a path that a shell finds', () => {
    const project = { directory: mkdtempSync(join(tmpdir(), "my home's ")), stackName: 'home' };
    try {
      assert.equal(keychainStep(project, 'PEM', 'linux'), undefined);
      assert.equal(keychainStep(project, undefined, 'darwin'), undefined);
      const [, path] = /add-trusted-cert .*keychain-db (.+)$/.exec(keychainStep(project, 'PEM', 'darwin') ?? '') ?? [];
      assert.equal(execFileSync('sh', ['-c', `cat ${path}`], { encoding: 'utf8' }), 'PEM');
    } finally {
      rmSync(project.directory, { recursive: true });
    }
  });

  it('finds silent machines in the ARP table, as on Linux', () => {
    const macos = '? (192.0.2.1) at 0:1b:2:c:4d:5 on en0 ifscope [ethernet]\n? (192.0.2.2) at (incomplete) on en0';
    const linux = '192.0.2.1  0x1  0x2  00:1b:02:0c:4d:05  *  eth0\n192.0.2.2  0x1  0x0  00:00:00:00:00:00  *  eth0';
    for (const table of [macos, linux])
      assert.deepEqual(Object.fromEntries(parseArp(table)), {
        '192.0.2.1': '00:1b:02:0c:4d:05',
        '192.0.2.2': undefined,
      });
  });
});
