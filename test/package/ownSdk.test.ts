import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import talos from '../../sdks/talos/package.json';
import { npmIn } from '../support/installedPackage';
import { temporaryFolder } from '../tools/fakes';
import { GitSource } from './gitSource';
import { LOAD_MODEL, writeModel } from './model';
import { type PublishedSdk, publishSdk } from './publishedSdk';

describe("a project's own Talos SDK", function () {
  this.timeout(600_000);
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder.path, name);
  const npm = (...args: string[]) => npmIn(at('project'), ...args);
  const shell = (command: string): string =>
    execSync(command, { cwd: at('project'), stdio: 'pipe' })
      .toString()
      .trim();
  const ownSdk = (): string => shell(`node -p "require('${talos.name}')"`);
  let registry: PublishedSdk;

  beforeEach(async () => {
    registry = await publishSdk(at('sdk'), ['0.7.1', talos.version]);
    mkdirSync(at('project'));
    writeFileSync(at('project/package.json'), '{}');
    writeFileSync(at('project/.npmrc'), registry.npmrc);
    writeModel(at('model'), '1.0.0', 'ours');
  });

  afterEach(() => registry.close());

  async function tarball(): Promise<string> {
    await npmIn(at('model'), 'install');
    return at(await npmIn(at('model'), 'pack', '--silent', '--pack-destination', '..'));
  }

  function fromGit(): string {
    const source = new GitSource(at('source.git'));
    source.publishFolder(at('model'));
    return `git+${source.url}`;
  }

  async function assertBothStay(version: string): Promise<void> {
    for (const command of ['install', 'ci']) {
      await npm(command);
      assert.deepEqual([ownSdk(), shell(LOAD_MODEL)], [`published ${version}`, 'ours,ours,ours'], command);
    }
    // It fails if npm regards a package as invalid, and would place it again.
    await npm('ls', '--all');
  }

  it('stays when prox-ops is installed after it', async () => {
    await npm('install', `${talos.name}@^${talos.version}`);
    await npm('install', await tarball());
    await assertBothStay(talos.version);
  });

  it('can be installed after prox-ops, which offers none', async () => {
    await npm('install', fromGit());
    assert.throws(ownSdk, /Cannot find module/);
    await npm('install', `${talos.name}@^0.7.1`);
    await assertBothStay('0.7.1');
  });

  it('comes back as the changelog says, if 0.10.0 has replaced it', async () => {
    const manifest = JSON.parse(readFileSync(at('model/package.json'), 'utf8'));
    const alias = '@prox-ops/bundled-talos';
    manifest.dependencies = { ...manifest.dependencies, [alias]: 'file:sdks/talos' };
    manifest.dependencies[talos.name] = `file:node_modules/${alias}`;
    manifest.bundleDependencies = ['@prox-ops/bundled-operations', alias];
    manifest.acceptDependencies[alias] = '*';
    writeFileSync(at('model/package.json'), JSON.stringify(manifest));
    await npm('install', `${talos.name}@^${talos.version}`);
    await npm('install', await tarball());
    await npm('install');
    assert.equal(ownSdk(), 'ours');

    rmSync(at('model'), { recursive: true });
    writeModel(at('model'), '2.0.0', 'ours');
    const update = await tarball();
    await npm('uninstall', talos.name);
    await npm('install', update);
    await npm('install', talos.name);
    await assertBothStay(talos.version);
  });
});
