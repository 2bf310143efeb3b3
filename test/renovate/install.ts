import { createHash } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { cached, install, NPM_INSTALL } from '../support/nodePrograms';
import { REPOSITORY } from '../support/stack-files';

/** @returns the folder with Renovate in its node_modules. */
export function installedRenovate(): string {
  const source = join(REPOSITORY, '.ci/renovate');
  const key = createHash('sha256')
    .update(readFileSync(join(source, 'package.json')))
    .digest('hex');
  return cached(`renovate-${key.slice(0, 12)}`, (draft) => {
    cpSync(source, draft, { recursive: true });
    install('npm', NPM_INSTALL, draft);
  });
}
