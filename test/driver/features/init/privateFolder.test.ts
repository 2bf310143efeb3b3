import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ID_FILE, privateFolder, snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { savedAccess } from '../../../../config/run/savedAccess';
import { requireBackend } from '../../../../driver/engine/project/backend';
import { locateProject, type Project } from '../../../../driver/engine/project/project';
import type { Dialog } from '../../../../driver/features/init/dialog';
import { moveState } from '../../../../driver/features/init/moveState';
import { choosePlace } from '../../../../driver/features/init/privateFolder';
import { saveStack } from '../../../../driver/features/init/save';
import { scaffold } from '../../../../driver/features/init/scaffold';
import { actor } from '../../../../driver/run/actor';
import { RunLog } from '../../../../driver/run/runLog';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from '../backup/sample';

const NO_TERMINAL: Dialog = { ask: () => Promise.resolve(undefined), report: () => undefined };
const answering = (...answers: string[]): Dialog => ({
  ...NO_TERMINAL,
  interactive: true,
  ask: () => Promise.resolve(answers.shift()),
});

describe('the private folder of a project', () => {
  const root = emptyProject();
  restoredEnvironment();
  const at = (...steps: string[]): string => join(root.directory, ...steps);
  const projectAt = (name: string, stackName = 'home'): Project => ({
    directory: at(name),
    stackName,
    stackFile: at(name, `Pulumi.${stackName}.yaml`),
  });
  const git = (...args: string[]): unknown =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.org', ...args], { cwd: at('home') });
  const init = (place?: string): void => {
    scaffold(at('home'));
    saveStack(projectAt('home'), 'config: {}\n', 'the token', undefined, place);
  };
  /** What a command in that folder gets. */
  const opened = (name: string, own: NodeJS.ProcessEnv = {}) => {
    const environment: NodeJS.ProcessEnv = { PULUMI_HOME: at('pulumi'), ...own };
    const project = locateProject(at(name), undefined, environment);
    return { project, url: requireBackend(project.directory, environment).url, environment };
  };

  beforeEach(() => {
    process.env = { PATH: process.env.PATH, HOME: at('user'), XDG_STATE_HOME: at('state') };
    mkdirSync(at('home'));
  });

  it('is found after git clean, in a fresh clone, and after the project was renamed', () => {
    init();
    const { url } = opened('home');
    assert.ok(url.startsWith(`file://${at('state')}/`));
    assert.equal(statSync(privateFolder(at('home'))).mode & 0o777, 0o700);
    for (const words of ['init -q', 'add -A', 'commit -qm cluster', 'clean -xdfq', 'clone -q . ../clone'])
      git(...words.split(' '));
    renameSync(at('home'), at('renamed'));
    for (const name of ['renamed', 'clone'])
      assert.deepEqual([opened(name).url, opened(name).environment.PROXMOX_VE_API_TOKEN], [url, 'the token']);
  });

  it('gets the etcd snapshots, unless the stack file names a folder', () => {
    init();
    assert.equal(snapshotFolder(at('home'), '.prox-ops/snapshots'), join(privateFolder(at('home')), 'snapshots'));
    assert.equal(snapshotFolder(at('home'), 'mine'), at('home', 'mine'));
  });

  it('is an error if it is missing, also with a pulumi login and in a shell that still names it', () => {
    init();
    const shell = { ...opened('home').environment, PROX_OPS_ENV: projectAt('home').stackFile };
    rmSync(at('state'), { recursive: true });
    mkdirSync(at('pulumi'));
    writeFileSync(at('pulumi', 'credentials.json'), '{ "current": "file://~" }');
    for (const own of [{}, shell])
      assert.throws(() => opened('home', own), { exitCode: 2, message: /is missing[^]*XDG_STATE_HOME[^]*restore/ });
    assert.equal(locateProject(at('home'), undefined, {}).stackName, 'home', 'offline commands need no state');
  });

  it('stays the backend if only the passphrase is missing', () => {
    init();
    const { url } = opened('home');
    rmSync(savedAccess(at('home'), 'home').passphrase);
    assert.equal(opened('home', { PULUMI_ACCESS_TOKEN: 'of another project' }).url, url);
  });

  it('is not needed by a job that brings its backend, but that job creates no empty state in its place', () => {
    init();
    process.env = { HOME: at('read-only'), KUBERNETES_SERVICE_HOST: 'api' };
    const { project, url } = opened('home', { PULUMI_BACKEND_URL: 's3://states' });
    assert.deepEqual([url, typeof project.missingFolder], ['s3://states', 'string']);
    assert.equal(snapshotFolder(at('home')), at('home', '.prox-ops', 'snapshots'));
  });

  it('names a damaged id file, and follows no path in it', () => {
    init();
    for (const text of ['<<<<<<< HEAD', '{ "id": "../other" }']) {
      writeFileSync(at('home', ID_FILE), text);
      assert.throws(() => opened('home'), /prox-ops-id\.json is damaged/);
    }
  });

  it('needs a place in a container, and remembers the answer', async () => {
    process.env = { HOME: at('user'), container: 'podman' };
    await assert.rejects(choosePlace(at('home'), NO_TERMINAL), { exitCode: 2, message: /vanish.*XDG_STATE_HOME/ });
    init(await choosePlace(at('home'), answering('relative', at('home', 'inside'), at('volume'))));
    assert.ok(opened('home').url.startsWith(`file://${at('volume')}/`));
    assert.equal(existsSync(at('user')), false);
  });

  it('is not put inside the project', async () => {
    process.env.XDG_STATE_HOME = at('home', 'state');
    await assert.rejects(choosePlace(at('home'), NO_TERMINAL), /git clean would delete it/);
  });

  describe('with a copy of the project', () => {
    beforeEach(() => {
      init();
      cpSync(at('home'), at('copy'), { recursive: true });
    });

    it('needs no --stack after the copy has got another stack', () => {
      saveStack(projectAt('copy', 'office'), 'config: {}\n', 'another token');
      assert.equal(opened('home').project.stackName, 'home');
    });
  });

  describe('of a project that has its state in .prox-ops', () => {
    const own = (...steps: string[]): string => at('home', '.prox-ops', ...steps);
    const write = (path: string): void => {
      mkdirSync(join(own(path), '..'), { recursive: true });
      writeFileSync(own(path), path, { mode: 0o600 });
    };
    const FILES = ['stacks/home/state/.pulumi/meta.yaml', 'snapshots/etcd.db', 'state-before-edit-home.json'];

    beforeEach(() => {
      for (const path of [...FILES, 'runs/1.jsonl']) write(path);
      init();
    });

    it("stays there, also after a colleague's id file has arrived", () => {
      assert.equal(existsSync(at('home', ID_FILE)), false);
      writeFileSync(at('home', ID_FILE), '{ "id": "theirs", "states": ["home"] }');
      assert.equal(opened('home').url, `file://${own('stacks/home/state')}`);
    });

    it('moves whole, also for a shell that names the old place, and a second move changes nothing', async () => {
      const shell = { ...opened('home').environment, PROX_OPS_ENV: projectAt('home').stackFile };
      await moveState(at('home'), NO_TERMINAL);
      await moveState(at('home'), NO_TERMINAL);
      const folder = privateFolder(at('home'));
      assert.equal(opened('home', shell).url, `file://${folder}/stacks/home/state`);
      for (const path of FILES)
        assert.deepEqual([readFileSync(join(folder, path), 'utf8'), existsSync(own(path))], [path, false]);
      assert.equal(statSync(join(folder, 'stacks/home/passphrase')).mode & 0o777, 0o600);
      assert.ok(existsSync(own('runs/1.jsonl')));
    });

    it('does not move during a run or a rebuild', async () => {
      for (const path of ['stacks/home/state/.pulumi/locks/organization/p/home/1.json', 'rebuild/home.json']) {
        write(path);
        await assert.rejects(moveState(at('home'), NO_TERMINAL), /was not moved/);
        rmSync(own(path));
      }
      assert.equal(existsSync(at('state')), false);
    });

    it('does not move while a run holds no lock, as during an upgrade in place, but after that run was killed', async () => {
      const opened = {
        type: 'run.opened',
        command: 'roll',
        stack: 'home',
        arguments: [] as string[],
        options: {},
      } as const;
      const log = new RunLog(at('home'), '2');
      log.emit({ ...opened, actor: actor() });
      await assert.rejects(moveState(at('home'), NO_TERMINAL), /was not moved, because roll is still running/);
      rmSync(log.file);
      new RunLog(at('home'), '3').emit({ ...opened, actor: { ...actor(), pid: spawnSync('true').pid } });
      await moveState(at('home'), NO_TERMINAL);
      assert.equal(existsSync(own('stacks')), false);
    });

    it('never overwrites the state that another copy has moved', async () => {
      cpSync(at('home'), at('copy'), { recursive: true });
      await moveState(at('copy'), NO_TERMINAL);
      cpSync(at('copy', ID_FILE), at('home', ID_FILE));
      await assert.rejects(moveState(at('home'), NO_TERMINAL), /has stacks already/);
      assert.equal(privateFolder(at('home')), own());
    });
  });
});
