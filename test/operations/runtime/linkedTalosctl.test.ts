import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TalosCli } from '../../../operations/src/clients/talos';
import { deletionGuardProvider } from '../../../operations/src/lifecycle/deletionGuard';
import { linkTalosctl } from '../../../operations/src/runtime/processes/linkedTalosctl';
import { savedVariables } from '../../support/variables';
import { temporaryFolder } from '../../tools/fakes';

describe('the steps of a direct `pulumi up` on a machine without talosctl', () => {
  const folder = temporaryFolder();

  it('run the one that the program has provided last', async () => {
    const [restore, before] = [savedVariables(), process.cwd()];
    try {
      process.chdir(folder.path);
      process.env['PATH'] = join(folder.path, 'empty');
      delete process.env['PROX_OPS_TALOSCTL'];
      deletionGuardProvider();
      for (const name of ['earlier', 'provided']) {
        writeFileSync(join(folder.path, name), `#!/bin/sh\necho ${name}\n`, { mode: 0o755 });
        linkTalosctl(join(folder.path, name));
      }
      assert.equal(await new TalosCli('').clientOf(''), 'provided\n');
    } finally {
      process.chdir(before);
      restore();
    }
  });
});
