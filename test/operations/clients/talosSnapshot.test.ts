import assert from 'node:assert/strict';
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { TalosCli } from '../../../operations/src/clients/talos';
import { temporaryFolder } from '../../tools/fakes';

const TEN_MINUTES = 600_000;

describe('the download of an etcd snapshot', () => {
  const folder = temporaryFolder();
  afterEach(() => mock.timers.reset());

  /** Starts a talosctl that ends when the file `done` appears, or after ten seconds. */
  async function download(): Promise<{ part: string; ended: Promise<void> }> {
    const [program, file] = [join(folder.path, 'talosctl'), join(folder.path, 'etcd.db')];
    const wait = `for _ in $(seq 200); do [ -e "${folder.path}/done" ] && exit 0; sleep 0.05; done; exit 1`;
    writeFileSync(program, `#!/bin/sh\n: >"$3.part"\n${wait}\n`, { mode: 0o700 });
    mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
    const ended = new TalosCli('context: test\n', program).etcdSnapshot('127.0.0.1', file);
    const deadline = Date.now() + 10_000;
    while (!existsSync(`${file}.part`) && Date.now() < deadline) await turn();
    return { part: `${file}.part`, ended };
  }

  it('may take an hour while data arrives', async () => {
    const { part, ended } = await download();
    for (let round = 0; round < 6; round++) {
      appendFileSync(part, 'more');
      mock.timers.tick(TEN_MINUTES);
    }
    writeFileSync(join(folder.path, 'done'), '');
    await assert.doesNotReject(ended);
  });

  it('is given up once no data arrives', async () => {
    const { part, ended } = await download();
    appendFileSync(part, 'some');
    mock.timers.tick(TEN_MINUTES);
    mock.timers.tick(TEN_MINUTES);
    await assert.rejects(ended, /no data for 600 s/);
  });
});
