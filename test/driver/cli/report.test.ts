import assert from 'node:assert/strict';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reportCommand } from '../../../driver/cli/commands/report';
import { RunLog } from '../../../driver/run/runLog';
import { temporaryFolder } from '../../tools/fakes';

describe('report --output', () => {
  const folder = temporaryFolder();

  it('lets other users read only metrics, and not what --json or --list writes instead', async () => {
    writeFileSync(join(folder.path, 'Pulumi.yaml'), 'name: prox-ops\n');
    new RunLog(folder.path, 'run').notice('cluster', 'a private note');
    const modes = [];
    for (const [index, flags] of [{}, { json: true }, { list: true }].entries()) {
      const output = join(folder.path, `report-${index}`);
      await reportCommand(undefined, { cwd: folder.path, format: 'prometheus', output, ...flags });
      modes.push(statSync(output).mode & 0o777);
    }
    assert.deepEqual(modes, [0o644, 0o600, 0o600]);
  });
});
