import assert from 'node:assert/strict';
import { existsSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { nodeImage } from '../../config/migrations/adopted';
import { configWarnings } from '../../config/advice/advice';
import { machinePatches } from '../../config/machines/machinePatches';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { takePatchFiles } from '../../driver/features/automation/ci/proposed';
import { planDigest } from '../../driver/plan/planDigest';
import { patchFilesOf, readStackFile } from '../../driver/stack/stackFile';
import { rawText } from '../support/stack-files';
import { briefPatched, configIn, folders, problemsIn } from '../support/typed-stacks';

const TWO = '---\nmachine:\n  sysctls: {a: "1"}\n---\nkind: WatchdogTimerConfig\n---\n';
const FILES = '{machine: {files: [{path: /var/a, permissions: 0644, op: create}]}}';
const images = (config: StackConfig): string[] => Object.values(config.nodes).map((node) => nodeImage(config, node));

describe('config/patches', () => {
  const folder = folders();

  it('reads each document of a text or a file as a patch', () => {
    const directory = folder({ 'patches/a.yaml': `\ufeff${TWO.replaceAll('\n', '\r\n')}` });
    const clean = configIn(briefPatched('[{machine: {sysctls: {a: "1"}}}, {kind: WatchdogTimerConfig}]'));
    for (const typed of [JSON.stringify([TWO]), '["@./patches/a.yaml"]', 'patches/a.yaml'])
      assert.deepEqual(configIn(briefPatched(typed), directory), clean);
  });

  it('passes the values of a text to Talos as they were typed', () => {
    const text = 'machine:\n  nodeLabels:\n    a: 1.10\n    b: 2024-05-01\n    c: 007\n';
    const config = configIn(briefPatched(JSON.stringify([text])));
    assert.equal(machinePatches(config, planCluster(config).first, 'installer')[1], text);
  });

  it("reads talhelper's $$patch as $patch", () => {
    const { talos } = configIn(briefPatched('[{cluster: {proxy: {$$patch: delete}}}]'));
    assert.deepEqual(talos.patches.cluster, [{ cluster: { proxy: { $patch: 'delete' } } }]);
  });

  it('replaces no node when a patch moves to a file, and makes a new plan when that file changes', async () => {
    const workDir = folder({ 'Pulumi.a.yaml': briefPatched('["@a.yaml"]'), 'a.yaml': FILES });
    const [file, stack] = [join(workDir, 'Pulumi.a.yaml'), { name: 'a', workspace: { workDir } } as Stack];
    const inline = images(
      configIn(briefPatched('[{machine: {files: [{op: create, path: /var/a, permissions: 420}]}}]')),
    );
    assert.deepEqual(images(configIn(briefPatched(`[${FILES}]`))), inline);
    assert.deepEqual(images(await readStackFile(file)), inline);
    assert.deepEqual(patchFilesOf(file), ['a.yaml']);
    const digest = planDigest(stack);
    writeFileSync(join(workDir, 'a.yaml'), FILES.replace('/var/a', '/var/other'));
    assert.notDeepEqual(images(await readStackFile(file)), inline);
    assert.notEqual(planDigest(stack), digest);
  });

  it('names the entry and the file of a problem', () => {
    const directory = folder({ 'two.yaml': TWO, 'tab.yaml': 'a:\n\tb: 1', 'key.yaml': 'a: AGE-SECRET-KEY-1A' });
    symlinkSync(join(folder({ 'a.yaml': TWO }), 'a.yaml'), join(directory, 'link.yaml'));
    for (const [entry, message] of [
      ['"@no.yaml"', /expected a patch file, found no such file \(no.yaml\)/],
      ['tab.yaml', /tab.yaml: This is not valid YAML at line 2: Tabs/],
      ['key.yaml', /key.yaml: .* age key/],
      ['../a.yaml', /outside the folder/],
      ['link.yaml', /outside the folder/],
      ['{op: remove, path: /a}', /JSON 6902.* strategic merge/],
      ['"- {op: remove, path: /a}"', /JSON 6902/],
      ['sysctls', /a mapping, its YAML as text, or "@FILE"/],
    ] as const) {
      const found = problemsIn(briefPatched(`[two.yaml, ${entry}]`), directory);
      assert.match(found, /^1 problem:\n {2}line 15, prox-ops:talos.patches.cluster.1/);
      assert.match(found, message);
    }
  });

  it('refuses a secret in a manifest, but not a comment, or a value that Pulumi has decrypted', () => {
    const manifest = (text: string): string => briefPatched(`[{cluster: {inlineManifests: [{contents: "${text}"}]}}]`);
    assert.equal(problemsIn(manifest('# Basic authentication is switched off')), '0 problems:');
    const secret = manifest('Basic dXNlcjpwYXNzd29yZA==');
    assert.match(problemsIn(secret), /an authorization header/);
    assert.equal(validate(rawText(secret), undefined, { decrypted: true }).talos.patches.cluster.length, 1);
  });

  it('names each setting that prox-ops overwrites', () => {
    const advice = (install: string): string[] =>
      configWarnings(configIn(briefPatched(`[{machine: {install: ${install}}}]`))).map(({ at }) =>
        at.slice(4).join('.'),
      );
    assert.deepEqual(advice('{disk: /dev/vda, image: mine}'), ['machine.install.disk', 'machine.install.image']);
    assert.deepEqual(advice('{disk: /dev/sda, wipe: true}'), []);
  });

  it('plans a pull request with its patch files, which replace no file of the project', async () => {
    const [from, to, text] = [folder({ 'index.ts': TWO }), folder({}), briefPatched(`[${FILES}, "@index.ts"]`)];
    assert.deepEqual(configIn(await takePatchFiles(text, from, to), to), configIn(text, from));
    assert.equal(existsSync(join(to, 'index.ts')), false);
  });
});
