import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runPulumi } from '../../../driver/engine/pulumiCli';

describe('the environment of the Pulumi CLI', () => {
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-cli-'));
    writeFileSync(join(folder, 'pulumi'), '#!/bin/sh\nprintf %s "$PULUMI_SKIP_CHECKPOINTS"\n', { mode: 0o755 });
  });
  after(() => rmSync(folder, { recursive: true }));

  const skips = (...args: string[]) => runPulumi(args, folder, { PATH: folder });

  it('has no checkpoints in a preview', async () => assert.equal(await skips('preview', '--json'), 'true'));

  for (const command of ['up', 'destroy', 'refresh', 'import'])
    it(`keeps them in ${command}`, async () => assert.equal(await skips(command, '--message', 'preview'), ''));
});
