import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EMULATED, installedPlugins, linkPlugins, missingPlugins } from '../../../lab/daemon/installed-plugins.js';

describe('lab with installed provider plugins', () => {
  let root: string;

  beforeEach(() => (root = realpathSync(mkdtempSync(join(tmpdir(), 'prox-ops-plugins-')))));
  afterEach(() => rmSync(root, { recursive: true }));

  const executable = (folder: string, name: string): string => {
    mkdirSync(join(root, folder), { recursive: true });
    const path = join(root, folder, `pulumi-resource-${name}`);
    writeFileSync(path, '#!/bin/sh\n', { mode: 0o755 });
    return path;
  };
  const env = (path = ''): NodeJS.ProcessEnv => ({ HOME: root, PATH: path });
  const version = (name: string): string => missingPlugins(env()).find((plugin) => plugin.name === name)?.version ?? '';

  it('lists each missing plugin with its version and the command that installs them', () => {
    assert.throws(
      () => installedPlugins(env()),
      ({ message }: Error) => {
        assert.match(message, /proxmoxve \d+\.\d+\.\d+\n[^]*: npx prox-ops lab plugins$/);
        assert.ok(message.includes(`talos ${version('talos')}\n`));
        assert.ok(message.includes(`command ${version('command')}\n`));
        assert.doesNotMatch(message, /kubernetes/);
        return true;
      },
    );
  });

  it('finds plugins on PATH or where Pulumi installs them, and emulates a missing kubernetes plugin', () => {
    const proxmoxve = executable('bin', 'proxmoxve');
    const talos = executable(`.pulumi/plugins/resource-talos-v${version('talos')}`, 'talos');
    const command = executable('bin', 'command');
    assert.deepEqual(installedPlugins(env(join(root, 'bin'))), {
      'pulumi-resource-proxmoxve': proxmoxve,
      'pulumi-resource-talos': talos,
      'pulumi-resource-command': command,
      'pulumi-resource-kubernetes': join(EMULATED, 'pulumi-resource-kubernetes'),
    });
  });

  it('ignores other versions, and the emulated plugins that `lab env` puts on PATH', () => {
    executable('.pulumi/plugins/resource-talos-v0.0.1', 'talos');
    const names = missingPlugins(env(EMULATED)).map(({ name }) => name);
    assert.deepEqual(names, ['proxmoxve', 'talos', 'command']);
  });

  it('links only the plugins into the folder', () => {
    const path = executable('bin', 'talos');
    const folder = join(root, 'linked');
    linkPlugins(folder, { 'pulumi-resource-talos': path });
    assert.equal(realpathSync(join(folder, 'pulumi-resource-talos')), path);
  });
});
