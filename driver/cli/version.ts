import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../tools/locations';

/**
 * All commits between two releases have the same version, so a digest of the code follows it: `0.5.0-dev+1a2b3c4d`. The
 * commit itself is unknown, because npm builds a package from GitHub without its Git folder.
 */
export function exactVersion(version: string, installation: string = root()): string {
  if (!version.endsWith('-dev')) return version;
  const bundled = ['@prox-ops/operations', '@pulumiverse/talos'].map((name) =>
    dirname(require.resolve(name, { paths: [installation] })),
  );
  const code = [join(installation, 'build'), ...bundled].flatMap(scriptsIn);
  const pins = ['package.json', 'versions.yaml'].map((name) => join(installation, name));
  const hash = createHash('sha256');
  for (const file of [...code, ...pins]) hash.update(readFileSync(file));
  return `${version}+${hash.digest('hex').slice(0, 8)}`;
}

function scriptsIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .sort()
    .map((name) => join(folder, name));
}
