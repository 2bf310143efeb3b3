import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { powerAccess, readGivenFile } from '../../../driver/features/power/access';
import { RunLog } from '../../../driver/run/runLog';
import { secrets } from '../../../driver/run/secretFilter';
import { configuration, TOKEN } from '../../components/support/recording';
import { stackWithClients } from '../../support/stackWithClients';
import { restoredEnvironment, temporaryFolder } from '../../tools/fakes';

describe('a shutdown from one file of credentials', () => {
  const SAVED = 'prox-ops@pve!ups=99999999-2222-3333-4444-555555555555';
  const folder = temporaryFolder();
  restoredEnvironment();

  async function access(answer: () => Promise<unknown>) {
    const [file, reports] = [join(folder.path, 'ups.yaml'), [] as string[]];
    writeFileSync(file, `context: a\ncontexts: { a: {} }\nprox-ops: { stack: home, proxmoxToken: '${SAVED}' }\n`);
    const stack = stackWithClients([], { proxmox: { get: answer } });
    const found = await powerAccess(stack, configuration(), readGivenFile(file), (line) => reports.push(line));
    return { ...found, reports: reports.join('\n') };
  }

  it('uses the token of that file, also while Proxmox does not answer, and keeps it from talosctl', async () => {
    for (const answer of [async () => ({}), () => Promise.reject(new ProxmoxError('no route'))]) {
      const { proxmoxToken, talosconfig, reports } = await access(answer);
      assert.deepEqual([proxmoxToken, talosconfig.includes(SAVED), reports], [SAVED, false, '']);
    }
  });

  it('names a token that was deleted, and takes that of the stack if it can', async () => {
    const { proxmoxToken, reports } = await access(() => Promise.reject(new ProxmoxError('refused', 401)));
    assert.equal(proxmoxToken, TOKEN);
    assert.match(reports, /refuses the token in .*ups\.yaml \(HTTP 401\).*--with-token --overwrite/);
  });

  it('needs no event log', () => {
    const project = join(folder.path, 'file');
    writeFileSync(project, '');
    assert.throws(() => new RunLog(project, 'run-1'), /Cannot write the event log/);
    const log = new RunLog(project, 'run-1', secrets, 'optional');
    log.progress('the machine is off');
    assert.equal(log.events.length, 1);
  });

  describe('without a temporary folder', () => {
    const CONFIG = 'key: $HOME `id` \\n "x"\nEND\nmore: 1';
    let program: string;

    beforeEach(() => {
      program = join(folder.path, 'talosctl');
      const script = '#!/bin/sh\nwhile [ "$1" != --talosconfig ]; do shift; done\ncat "$2"\n';
      writeFileSync(program, script, { mode: 0o755 });
      process.env.TMPDIR = join(program, 'missing');
    });

    it('gives talosctl its credentials unchanged, by a path that it can open', async () => {
      assert.equal(await new TalosCli(CONFIG, program).kubeconfig('127.0.0.1'), `${CONFIG}\n`);
    });

    it('says that talosctl is missing', async () => {
      await assert.rejects(new TalosCli(CONFIG, `${program}-2`).kubeconfig('127.0.0.1'), /could not start/);
    });
  });
});
