import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { NODE } from '../../driver/features/automation/ci/init/steps';
import { GitSource } from '../package/gitSource';
import { LOAD_MODEL, writeModel } from '../package/model';
import { withNpm } from '../support/installedPackage';
import { readPage, section } from '../support/manual';
import { NPM_12 } from '../support/nodePrograms';
import { REPOSITORY } from '../support/stack-files';
import { temporaryFolder } from '../tools/fakes';

/** With allow-git=root, 11.12 refuses every package from Git. Without it, 12 does. */
const VERSIONS = ['11.12.1', '11.19.1', NPM_12];

const ALLOW_GIT = /if npm config .*/.exec(section('updating.md', 'Package managers'))![0];
const README = /^mkdir home [^`]+/m.exec(readPage('../README.md'))![0].replace('\n', `\n${ALLOW_GIT}\n`);
const TIMER = /^ExecStartPre=(sh -c '[^']+')/m.exec(readPage('automation.md'))![1]!.replaceAll('\\\n', ' ');
const WORKFLOW = (parse(`      ${NODE}`) as { run: string }[]).at(-1)!.run;
const ARGO = `'${join(REPOSITORY, 'driver/bin/prox-ops-project')}' . ../pod true\ncd ../pod`;

for (const version of VERSIONS)
  describe(`a package with the manifests of prox-ops, and npm ${version}`, () => {
    const folder = temporaryFolder();
    const at = (name: string): string => join(folder.path, name);

    async function assertInstalls(cwd: string, script: string, variables: object = {}): Promise<void> {
      rmSync(at('cache'), { recursive: true, force: true });
      const output = await withNpm(version, cwd, `${script}\n${LOAD_MODEL}`, {
        ...variables,
        npm_config_cache: at('cache'),
      });
      assert.match(output, /^here,here,here$/m, script);
      rmSync(at('home/node_modules'), { recursive: true, force: true });
    }

    beforeEach(() => writeModel(at('model'), '1.0.0', 'here'));

    it('installs from Git as the README says, and in every unattended way, also without an .npmrc', async () => {
      const source = new GitSource(at('source.git'));
      source.publishFolder(at('model'));
      await assertInstalls(folder.path, README, { REPOSITORY: source.url });
      await assertInstalls(at('home'), 'npm ci');
      rmSync(at('home/.npmrc'), { force: true });
      writeFileSync(at('home/Pulumi.home.yaml'), 'config: {}');
      for (const script of [TIMER, WORKFLOW, ARGO]) await assertInstalls(at('home'), script);
    });

    it('installs from a tarball without any setting', async () => {
      mkdirSync(at('home'));
      await withNpm(version, at('model'), 'npm install && npm pack --pack-destination ../home');
      await assertInstalls(at('home'), 'npm init -y && npm install ./prox-ops-1.0.0.tgz');
      await assertInstalls(at('home'), 'npm ci');
    });
  });
