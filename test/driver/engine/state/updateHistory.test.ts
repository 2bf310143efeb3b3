import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { updatesAfter } from '../../../../driver/engine/state/updateHistory';
import { emptyProject } from '../../features/backup/sample';

describe('the history of updates', () => {
  const project = emptyProject();

  it('reads a compressed update, unless it unpacks to more than 16 MiB', async () => {
    const { directory } = project;
    writeFileSync(join(directory, 'Pulumi.yaml'), `name: prox-ops\nbackend: { url: "file://${directory}" }\n`);
    const folder = join(directory, '.pulumi/history/prox-ops/home');
    mkdirSync(folder, { recursive: true });
    for (const mib of [2, 16]) {
      const update = { kind: 'update', startTime: mib, message: '', config: 'a'.repeat(mib * 2 ** 20) };
      writeFileSync(join(folder, `home-${mib}.history.json.gz`), gzipSync(JSON.stringify(update)));
    }
    const read = (await updatesAfter(project)).map(({ id }) => id);
    assert.deepEqual(read, ['home-2.history.json.gz']);
  });
});
