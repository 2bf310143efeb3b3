import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as pulumi from '@pulumi/pulumi';
import { ensureTools } from '../../../tools/index';
import { Engine } from '../../lab/plugins/engine';
import { AzureBlobs } from '../../support/azure-blobs';
import { REPOSITORY } from '../../support/stack-files';
import { temporaryFolder } from '../../tools/fakes';

const run = promisify(execFile);

class Step extends pulumi.CustomResource {}

describe('a direct pulumi command, without the shell of env', function () {
  this.timeout(300_000);
  const folder = temporaryFolder();

  it("removes the plugin's kubeconfig after an update and a refresh, and no file of the user", async () => {
    const TMPDIR = join(folder.path, 'tmp');
    mkdirSync(TMPDIR);
    writeFileSync(join(TMPDIR, 'kubeconfig11111'), 'admin@home');
    utimesSync(join(TMPDIR, 'kubeconfig11111'), 0, 0);
    // It loads a step's provider as a state does, and writes the file as the Kubernetes plugin does.
    const __provider = `exports.handler = () => {
      require(${JSON.stringify(require.resolve('@prox-ops/operations'))}).lifecycleProvider('drain');
      const { appendFileSync, writeFileSync } = require('node:fs');
      writeFileSync('${TMPDIR}/kubeconfig9000' + process.pid % 1e6, 'admin@home');
      writeFileSync('${TMPDIR}/kubeconfig22222', 'another user');
      writeFileSync('${TMPDIR}/kubeconfig3', 'admin@home');
      appendFileSync('${folder.path}/loaded-' + process.pid, '');
      return { create: async () => ({ id: 'step' }) };
    };`;
    const left = (): string[] => readdirSync(TMPDIR).filter((name) => name.startsWith('kubeconfig'));
    const engine = await Engine.start({ TMPDIR });
    const program = async () => void new Step('pulumi-nodejs:dynamic:Step', 'step', { __provider });
    try {
      for (const [index, command] of [() => engine.up(program), () => engine.refresh()].entries()) {
        await command();
        assert.ok(readdirSync(folder.path).filter((name) => name.startsWith('loaded-')).length > index);
        for (let waits = 0; left().length > 3 && waits < 1200; waits++) await sleep(100);
        assert.deepEqual(left(), ['kubeconfig11111', 'kubeconfig22222', 'kubeconfig3']);
      }
    } finally {
      engine.close();
    }
  });

  it('is refused for a newer state on a backend that only the CLI reads, and if that cannot be read', async () => {
    const azure = new AzureBlobs();
    const { PULUMI_BACKEND_URL: url, ...access } = await azure.start();
    try {
      const PATH = [dirname((await ensureTools(['pulumi'])).pulumi), process.env.PATH].join(delimiter);
      const env = { ...access, PATH, PULUMI_HOME: folder.path, PULUMI_CONFIG_PASSPHRASE: 'test' };
      const options = { cwd: folder.path, env: { ...env, PULUMI_SKIP_UPDATE_CHECK: 'true' } };
      writeFileSync(join(folder.path, 'Pulumi.yaml'), `name: demo\nruntime: nodejs\nbackend: { url: "${url}" }\n`);
      const running = { directory: folder.path, organization: 'organization', project: 'demo', stack: 'home' };
      const module = JSON.stringify(join(REPOSITORY, 'build/config/run/state/directUpdate'));
      const guard = `require(${module}).guardDirectUpdate(${JSON.stringify(running)})`;
      const refusal = async (): Promise<string> => (await run(process.execPath, ['-p', guard], options)).stdout.trim();

      assert.match(await refusal(), /could not check whether the state is from a newer prox-ops/);
      await run('pulumi', ['stack', 'init', 'home'], options);
      assert.equal(await refusal(), 'undefined');
      const type = 'prox-ops:cluster:Cluster';
      const resources = [{ urn: `urn:pulumi:home::demo::${type}::home`, type, outputs: { stateVersion: 1000 } }];
      writeFileSync(join(folder.path, 'newer.json'), JSON.stringify({ version: 3, deployment: { resources } }));
      await run('pulumi', ['stack', 'import', '--stack', 'home', '--file', 'newer.json'], options);
      assert.match(await refusal(), /from a newer release of prox-ops: it has format 1000/);
    } finally {
      azure.stop();
    }
  });
});
