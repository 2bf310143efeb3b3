import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import operations from '../../operations/package.json';
import root from '../../package.json';
import talos from '../../sdks/talos/package.json';

/** Prints the marks of the package, of its Talos SDK, and of what the provider code in a state loads from the project. */
export const LOAD_MODEL = `node -p "['prox-ops', '${operations.name}'].flatMap(require).join()"`;

/** Writes a package with the manifests of prox-ops, but nothing to download or compile. Each part exports the mark. */
export function writeModel(folder: string, version: string, mark: string): void {
  const dependencies = Object.fromEntries(
    Object.entries(root.dependencies).filter(([name, to]) => to.startsWith('file:') || name === talos.name),
  );
  const code = `module.exports = '${mark}';`;
  const files = {
    'package.json': JSON.stringify({
      ...root,
      version,
      dependencies,
      devDependencies: {},
      scripts: { prepare: 'true' },
    }),
    'operations/package.json': JSON.stringify({ ...operations, version }),
    'sdks/talos/package.json': JSON.stringify(talos),
    [root.exports['.'].node]: `module.exports = ['${mark}', require('${talos.name}')];`,
    [`operations/${operations.main}`]: code,
    [`sdks/talos/${talos.main}`]: code,
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
}
