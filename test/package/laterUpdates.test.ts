import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import root from '../../package.json';
import { temporaryFolder } from '../tools/fakes';
import { npmIn } from '../support/installedPackage';
import { GitSource } from './gitSource';
import { LOAD_MODEL, writeModel } from './model';

describe('an update from this commit to later ones', () => {
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder.path, name);

  function assertLoads(mark: string): void {
    const loaded = execSync(LOAD_MODEL, { cwd: at('project'), encoding: 'utf8' });
    assert.equal(loaded.trim(), [mark, mark, mark].join());
  }

  async function assertUpdates(publish: () => string | Promise<string>): Promise<void> {
    mkdirSync(at('project'));
    writeFileSync(at('project/package.json'), '{}');
    for (const [mark, version] of Object.entries({ now: root.version, commit: root.version, release: '99.0.0' })) {
      writeModel(at('model'), version, mark);
      await npmIn(at('project'), 'install', await publish());
      assertLoads(mark);
    }
    await npmIn(at('project'), 'ci', '--ignore-scripts');
    assertLoads('release');
  }

  it('takes one npm install from Git', async () => {
    const source = new GitSource(at('source.git'));
    await assertUpdates(() => {
      source.publishFolder(at('model'));
      return `git+${source.url}`;
    });
  });

  it('takes one npm install of a tarball', () =>
    assertUpdates(async () => {
      await npmIn(at('model'), 'install');
      return at(await npmIn(at('model'), 'pack', '--silent', '--pack-destination', '..'));
    }));
});
