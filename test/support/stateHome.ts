import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Projects that tests make get their private folders here, and not in the developer's home. */
const folder = mkdtempSync(join(tmpdir(), 'state-'));
process.env['XDG_STATE_HOME'] = folder;
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
