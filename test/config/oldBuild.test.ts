import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { oldBuild } from '../../config/run/oldBuild';

describe('config/run/oldBuild', () => {
  let root: string;

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-test-'));
  });

  afterEach(() => {
    rmSync(root, { recursive: true });
  });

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
    assert.match(oldBuild(root) ?? '', /ignore your change of config\/shapes\/nodes\.ts.*Next: npm run build$/);
  });

  it('accepts a build that is newer than its sources, and one without sources', () => {
    write('build/tsconfig.product.tsbuildinfo', 1_000);
    assert.equal(oldBuild(root), undefined);
    write('index.ts', 900);
    assert.equal(oldBuild(root), undefined);
  });
});
