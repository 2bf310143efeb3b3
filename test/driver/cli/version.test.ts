import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { exactVersion } from '../../../driver/cli/version';
import { temporaryFolder } from '../../tools/fakes';

const FILES = [
  'build/driver/plan.js',
  'node_modules/@prox-ops/operations/index.js',
  'node_modules/@pulumiverse/talos/index.js',
  'package.json',
  'versions.yaml',
];

describe('--version', () => {
  const folder = temporaryFolder();

  function versionIn(name: string, changed?: string): string {
    for (const file of FILES) {
      const path = join(folder.path, name, file);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, file === changed ? '{ }' : '{}');
    }
    return exactVersion('1.0.0-dev', join(folder.path, name));
  }

  it('prints only the number of a release', () => assert.equal(exactVersion('1.0.0'), '1.0.0'));

  it('is the same for the same code in two folders', () => assert.equal(versionIn('a'), versionIn('b')));

  for (const file of FILES)
    it(`differs after a change of ${file}`, () => assert.notEqual(versionIn('a'), versionIn('b', file)));
});
