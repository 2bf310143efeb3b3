import assert from 'node:assert/strict';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { oldBuild } from '../../config/run/oldBuild';
import { folders } from '../support/typed-stacks';

describe('config/run/oldBuild', () => {
  const folder = folders();
  let root: string;
  beforeEach(() => (root = folder({})));

  /** @param changed in seconds. */
  function write(path: string, changed: number): void {
    const file = join(root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, '');
    utimesSync(file, changed, changed);
  }

  it('names a source that changed after the build, and the next command', () => {
    write('build/tsconfig.product.tsbuildinfo', 1_000);
    write('components/cluster.ts', 900);
    write('config/shapes/nodes.ts', 1_100);
    assert.match(oldBuild(root) ?? '', / config\/shapes\/nodes\.ts.*Next: npm run build$/);
  });

  it('accepts a build that is newer than its sources, and one without sources', () => {
    write('build/tsconfig.product.tsbuildinfo', 1_000);
    assert.equal(oldBuild(root), undefined);
    write('index.ts', 900);
    assert.equal(oldBuild(root), undefined);
  });
});
