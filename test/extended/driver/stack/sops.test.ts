import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { configWarnings } from '../../../../config/advice/advice';
import { validate } from '../../../../config/validate';
import type { CiFacts } from '../../../../driver/features/automation/ci/init/facts';
import { credentialVariables } from '../../../../driver/features/automation/ci/init/steps';
import { takePatchFiles } from '../../../../driver/features/automation/ci/proposed';
import { Findings } from '../../../../driver/features/adopt/findings';
import type { LiveNode } from '../../../../driver/features/adopt/liveCluster';
import { readSecrets } from '../../../../driver/features/adopt/secretsYaml';
import { projectContents } from '../../../../driver/features/backup/projectFiles';
import { bundleText } from '../../../../driver/features/secrets/bundle';
import { readCopy } from '../../../../driver/features/secrets/copy';
import { differenceOf } from '../../../../driver/plan/machines/configuration';
import { secrets } from '../../../../driver/run/secretFilter';
import { checkStackFile, readStackFile } from '../../../../driver/stack/stackFile';
import { ensureTools } from '../../../../tools/index';
import { someSecrets } from '../../../support/secrets-bundle';
import { encrypted, useSops } from '../../../support/sops';
import { rawText, REPOSITORY } from '../../../support/stack-files';
import { briefPatched, configIn, folders } from '../../../support/typed-stacks';

const STACK = briefPatched('["@a.sops.yaml"]');
/** A process decrypts each text once, and hides its words for good. So each test has another word. */
const word = (): string => `w${randomUUID().replaceAll('-', '')}`;
const withVariable = (value: string): string => `machine: {env: {TOKEN: ${value}}}\n`;

describe('files that sops has encrypted', () => {
  const folder = folders();
  useSops();

  const project = (patch: string): { directory: string; stackFile: string } => {
    const files = { 'Pulumi.yaml': 'name: home\nruntime: nodejs\n', 'Pulumi.home.yaml': STACK, 'a.sops.yaml': patch };
    const directory = folder(files);
    return { directory, stackFile: join(directory, 'Pulumi.home.yaml') };
  };

  async function configCheck(patch: string): Promise<{ status: number | null; output: string }> {
    const { talosctl } = await ensureTools(['talosctl']);
    const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'config', 'check', '--stack', 'home'];
    const env = { ...process.env, PROX_OPS_TALOSCTL: talosctl };
    const { directory: cwd } = project(patch);
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
    return { status, output: stdout + stderr };
  }

  it('gives the driver and the program the same patch as a plain file, also with a token in it', async () => {
    const patch = withVariable(`ghp_${word()}`);
    const { directory, stackFile } = project(encrypted(patch));
    const wanted = validate(rawText(STACK), project(patch).directory, { decrypted: true });
    assert.equal(wanted.talos.patches.cluster.length, 1);
    assert.deepEqual(await readStackFile(stackFile, { runsSops: true }), wanted);
    assert.deepEqual(validate(rawText(STACK), directory, { decrypted: true }), wanted);
  });

  it('names the missing key or program once, and needs neither to read the releases', async () => {
    const { directory, stackFile } = project(encrypted(withVariable(word())));
    delete process.env.SOPS_AGE_KEY;
    const noKey = /a\.sops\.yaml .*no key/;
    await assert.rejects(readStackFile(stackFile, { runsSops: true }), noKey);
    assert.throws(() => validate(rawText(STACK), directory, { decrypted: true }), noKey);
    process.env.PATH = directory;
    await assert.rejects(readStackFile(stackFile, { runsSops: true }), /sops .*PATH/);
    assert.equal((await readStackFile(stackFile)).releases.active, 'a');
  });

  it('refuses a file that was edited without sops', async () => {
    const { stackFile } = project(encrypted(withVariable(word())).replace('data:', ''));
    await assert.rejects(readStackFile(stackFile, { runsSops: true }), /line 15.*without sops/);
  });

  it('passes config check without a key, and says what was not checked', async () => {
    delete process.env.SOPS_AGE_KEY;
    const { status, output } = await configCheck(encrypted(withVariable(word())));
    assert.equal(status, 0, output);
    assert.match(output, /line 15, prox-ops:talos\.patches\.cluster\.0: Not checked: a\.sops\.yaml/);
  });

  it('fails config check for a file that stops the boot, without its path', async () => {
    const patch = 'machine: {files: [{op: create, path: /etc/hunter2, content: hunter2}]}';
    const { status, output } = await configCheck(encrypted(patch));
    assert.equal(status, 1, output);
    assert.match(output, /a\.sops\.yaml: .*not boot .*ctrl-1/);
    assert.doesNotMatch(output, /hunter/);
  });

  it('names a patch that Talos refuses, without the values that Talos quotes', async () => {
    for (const patch of ['machine: {unknown: hunter2}', 'machine: {certSANs: hunter2hunter2}']) {
      const { status, output } = await configCheck(encrypted(patch));
      assert.equal(status, 1, output);
      assert.match(output, /a\.sops\.yaml: Talos refuses .*ctrl-1.*\[secret\]/);
      assert.doesNotMatch(output, /hunter/);
    }
  });

  it('hides its values in advice, plans and logs, but not the names of nodes', async () => {
    const [token, module] = [word(), 987654];
    const patch = `machine: {env: {TOKEN: ${token}, HOST: ctrl-1${token}}, sysctls: {a: ${module}}, install: {disk: ${token}}}`;
    const { config, locate } = await checkStackFile(project(encrypted(patch)).stackFile, { runsSops: true });
    const advice = configWarnings(config ?? assert.fail()).map(locate);
    assert.match(JSON.stringify(advice), /machine\.install\.disk/);
    assert.equal(JSON.stringify(advice).includes(token), false);
    for (const next of [[token], module]) {
      const change = { name: 'machine.a', document: {}, path: ['machine', 'a'], live: 'old', applied: 'old', next };
      const shown = differenceOf('ctrl-1', change);
      assert.deepEqual([shown.live, shown.next], ['(hidden)', '(hidden)']);
    }
    assert.equal(secrets.clean(`ctrl-1 has ${token}`), 'ctrl-1 has [secret]');
  });

  it('plans a pull request only with the encrypted patches that were merged', async () => {
    const merged = encrypted(withVariable(word()));
    const take = (patch: string): Promise<string> =>
      takePatchFiles(STACK, project(patch).directory, project(merged).directory, ['a.sops.yaml']);
    assert.match(await take(merged), /proposed\/patch-1\.yaml/);
    await assert.rejects(take(encrypted(withVariable(word()))), { exitCode: 2, message: /patch a\.sops\.yaml/ });
  });

  it('gives the key to the steps of a workflow that reach the cluster, if a patch needs it', () => {
    const variables = (hasEncryptedPatches: boolean): string =>
      credentialVariables({ bucket: {}, hasEncryptedPatches } as CiFacts);
    assert.match(variables(true), /SOPS_AGE_KEY: \$\{\{ secrets\.SOPS_AGE_KEY \}\}/);
    assert.doesNotMatch(variables(false), /SOPS/);
  });

  it('reads the Talos secrets for secrets import and adopt', async () => {
    const bundle = await someSecrets();
    const file = join(folder({ 'secrets.sops.yaml': encrypted(bundleText(bundle)) }), 'secrets.sops.yaml');
    delete process.env.SOPS_AGE_KEY;
    await assert.rejects(readCopy(file, []), /no key/);
    process.env.SOPS_AGE_KEY = 'key';
    assert.deepEqual(await readCopy(file, []), bundle);
    const nodes = [{ name: 'ctrl-1', role: 'controlplane', documents: [] }] as unknown as LiveNode[];
    assert.equal(await readSecrets(file, nodes, {} as TalosCli, new Findings()), bundleText(bundle));
  });

  it('stays encrypted in a backup', () => {
    const [patch, bundle] = [encrypted(withVariable(word())), encrypted(`cluster: {id: ${word()}}`)];
    const text = STACK.replace('prox-ops:talos:', '$&\n    importSecrets: b.sops.yaml');
    const directory = folder({
      'Pulumi.yaml': 'name: home',
      'Pulumi.home.yaml': text,
      'a.sops.yaml': patch,
      'b.sops.yaml': bundle,
    });
    const place = { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') };
    const files = projectContents(place, configIn(text, directory)).files.filter(({ path }) => path.includes('sops'));
    assert.deepEqual(
      files.map(({ content }) => content.toString()),
      [patch, bundle],
    );
  });
});
