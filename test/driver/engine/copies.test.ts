import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { refusalOfCopy } from '../../../config/run/copies';
import { savedAccess } from '../../../config/run/savedAccess';
import { initCommand } from '../../../driver/cli/commands/init';
import { needsOwnership, projectFrom } from '../../../driver/cli/commands/options';
import { REACTIONS } from '../../../driver/cli/situation/table';
import { isOwnerGone } from '../../../driver/engine/project/copies';
import { saveStack } from '../../../driver/features/init/save';
import { scaffold } from '../../../driver/features/init/scaffold';
import { restoredEnvironment } from '../../tools/fakes';
import { emptyProject } from '../features/backup/sample';

const BUCKET = 's3://states';
const DEFAULTS = { cni: 'flannel', gitops: 'flux' } as const;

describe('one folder owns a cluster', () => {
  const root = emptyProject();
  restoredEnvironment();
  const at = (...steps: string[]): string => join(root.directory, ...steps);
  const record = (): string => savedAccess(at('copy'), 'home').owner;
  const useShell = (variables: NodeJS.ProcessEnv = {}): void => {
    process.env = { PATH: process.env.PATH, HOME: at('user'), XDG_STATE_HOME: at('state'), ...variables };
  };

  function initAndCopy(backend?: string): void {
    useShell();
    mkdirSync(at('home'), { recursive: true });
    scaffold(at('home'));
    const project = { directory: at('home'), stackName: 'home', stackFile: at('home', 'Pulumi.home.yaml') };
    saveStack(project, 'config: {}\n', 'the token', backend);
    cpSync(at('home'), at('copy'), { recursive: true });
  }

  /** Opens the project as that command does. */
  function run(folder: string, name = 'up', options: object = {}, variables: NodeJS.ProcessEnv = {}): void {
    useShell({ ...variables, ...runEnvironment({ command: { name } }) });
    projectFrom({ cwd: at(folder), ...options });
  }

  const refused = (...args: Parameters<typeof run>): void =>
    assert.throws(() => run(...args), { exitCode: 2, message: /cannot change the cluster[^]*init --take-over/ });

  async function takeOver(folder: string): Promise<void> {
    useShell();
    await initCommand({ ...DEFAULTS, cwd: at(folder), takeOver: true });
  }

  it('refuses a copy with the same files, until init --take-over, and then the first folder', async () => {
    initAndCopy();
    refused('copy');
    run('home');
    await takeOver('copy');
    run('copy');
    refused('home');
  });

  it('is not moved by a command that works in a copy', () => {
    initAndCopy();
    for (const name of ['env', 'plan', 'status', 'shutdown', 'start', 'pause', 'orphans']) run('copy', name);
    refused('copy');
    run('home');
  });

  it('lets a copy run only what reads, edits its own files, or is for an emergency', () => {
    const allowed =
      `init release adopt config pause unlock inspect plan status health verify versions check report kubeconfig
      talosconfig backup restore shutdown start snapshot orphans templates env completion`.split(/\s+/);
    const others = /^(secrets (ages|export|check|set)|ci (init|guard|release|comment|checks|issues|decide|take))$/;
    for (const name of Object.keys(REACTIONS))
      assert.equal(needsOwnership(name, {}), !allowed.includes(name.split(' ')[0]!) && !others.test(name), name);
    assert.ok(needsOwnership('orphans', { delete: true }) && needsOwnership('pause', { clear: true }));
    assert.ok(!needsOwnership('host drain', { dryRun: true }));
  });

  it('refuses a direct pulumi up in the copy, however the shell names the state', () => {
    initAndCopy();
    const { state } = savedAccess(at('home'), 'home');
    for (const url of [undefined, `file://${state}`, `file://${state}/?no_tmp_dir=true`]) {
      useShell({ PULUMI_BACKEND_URL: url });
      assert.match(refusalOfCopy(at('copy'), 'home') ?? '', /home owns that cluster/);
      assert.equal(refusalOfCopy(at('home'), 'home'), undefined);
    }
  });

  it('follows its folder when that is renamed, and a copy does not inherit from it', () => {
    initAndCopy();
    renameSync(at('home'), at('renamed'));
    refused('copy');
    assert.ok(isOwnerGone({ directory: at('copy'), stackName: 'home' }));
    run('renamed');
    cpSync(at('renamed'), at('home'), { recursive: true });
    refused('home');
  });

  it('is the same through a link', () => {
    initAndCopy();
    symlinkSync(at('home'), at('link'));
    run('link');
  });

  it('is not a copy that takes the path of the renamed folder', () => {
    initAndCopy();
    renameSync(at('home'), at('renamed'));
    cpSync(at('renamed'), at('home'), { recursive: true });
    assert.throws(() => run('home'), { exitCode: 2, message: /the folder that had this path before/ });
    run('renamed');
  });

  it('is the folder that 0.11.0 has noted, or the next one if that is gone', () => {
    initAndCopy();
    writeFileSync(record(), `${at('home')}\n`);
    refused('copy');
    renameSync(at('home'), at('renamed'));
    run('renamed');
    refused('copy');
  });

  it('is no folder after a crash has emptied the record, and names that file', async () => {
    initAndCopy();
    writeFileSync(record(), '');
    assert.throws(() => run('copy'), { message: new RegExp(`${RegExp.escape(record())} is damaged`) });
    await takeOver('home');
    run('home');
  });

  it('also with a state in a bucket, where only the checkouts of timers and workflows need no ownership', () => {
    initAndCopy(BUCKET);
    const [before, own] = [readFileSync(record()), { PULUMI_BACKEND_URL: BUCKET, PULUMI_CONFIG_PASSPHRASE: 'a' }];
    refused('copy');
    refused('copy', 'up', {}, own);
    refused('copy', 'roll', { unattended: true });
    run('copy', 'roll', { unattended: true }, own);
    run('copy', 'ci roll', {}, { ...own, CI: 'true' });
    assert.deepEqual(readFileSync(record()), before);
  });

  it('refuses a job in a copy that uses the state of the private folder', () => {
    initAndCopy();
    refused('copy', 'roll', { unattended: true }, { CI: 'true', PULUMI_CONFIG_PASSPHRASE: 'a' });
  });

  it('also if the copy has got a state that is in the project', () => {
    mkdirSync(at('home', '.prox-ops', 'stacks'), { recursive: true });
    initAndCopy();
    assert.throws(() => run('copy'), /For another cluster, delete \.prox-ops and Pulumi\.home\.yaml/);
    run('home');
  });

  it('refuses a new stack of the same name in the copy', async () => {
    initAndCopy();
    rmSync(at('copy', 'Pulumi.home.yaml'));
    await assert.rejects(
      initCommand({ ...DEFAULTS, cwd: at('copy') }),
      /For another cluster, delete prox-ops-id\.json/,
    );
  });
});
