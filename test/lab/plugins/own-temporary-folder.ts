import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Gives the suite its own TMPDIR, because the Kubernetes plugin leaves files there. Call it first in a `describe`. */
export function ownTemporaryFolder(): void {
  const outer = tmpdir();
  let folder: string;
  before(() => (process.env['TMPDIR'] = folder = mkdtempSync(join(outer, 'prox-ops-plugin-'))));
  after(() => (process.env['TMPDIR'] = outer));
  process.once('exit', () => folder && rmSync(folder, { recursive: true, force: true }));
}
