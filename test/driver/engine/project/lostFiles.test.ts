import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ID_FILE } from '@prox-ops/operations/runtime/files/privateFolder';
import { refuseUnfinishedRebuild, rebuildRecordFile } from '../../../../config/run/rebuildRecord';
import { savedAccess, savedTokenRemedy } from '../../../../config/run/savedAccess';
import { StateFolder } from '../../../../config/run/state/folder';
import { watchState } from '../../../../config/run/state/lastWhole';
import { projectName } from '../../../../driver/engine/project/backend';
import { refuseLostFiles } from '../../../../driver/engine/project/lostFiles';
import { locateProject } from '../../../../driver/engine/project/project';
import { repairLocalState } from '../../../../driver/engine/state/localState';
import { saveStack } from '../../../../driver/features/init/save';
import { scaffold } from '../../../../driver/features/init/scaffold';
import { pauseNote, pauseText, readPause, watchPause } from '../../../../driver/rollout/guards/pause';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from '../../features/backup/sample';

describe('a file of the private folder that is empty or missing', function () {
  this.timeout(60_000);
  const root = emptyProject();
  restoredEnvironment();
  let directory: string;
  let stackFile: string;
  const saved = () => savedAccess(directory, 'home');
  const resetVariables = (): void =>
    void (process.env = {
      PATH: process.env.PATH,
      HOME: root.directory,
      XDG_STATE_HOME: join(root.directory, 'state'),
    });

  /** What a command does before it starts Pulumi. @returns its error, or '' without one. */
  async function open(): Promise<string> {
    resetVariables();
    try {
      await refuseLostFiles(locateProject(directory, undefined, process.env));
      repairLocalState(directory, 'home');
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  }

  function write(file: string, content: string): void {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }

  const init = (backend?: string): void =>
    saveStack({ directory, stackName: 'home', stackFile }, 'config: {}\n', 'the token', backend);
  const states = (): StateFolder => new StateFolder(saved().state, projectName(directory)!, 'home');

  beforeEach(() => {
    resetVariables();
    directory = join(root.directory, 'home');
    stackFile = join(directory, 'Pulumi.home.yaml');
    mkdirSync(directory);
    scaffold(directory);
  });

  const losses: [string, (file: string) => void][] = [
    ['empty', (file) => writeFileSync(file, '')],
    ['filled with zeros', (file) => writeFileSync(file, Buffer.alloc(45))],
    ['missing', (file) => rmSync(file)],
  ];
  for (const [how, lose] of losses) {
    it(`names the passphrase that is ${how}, and advises a new one only for a stack without a key`, async () => {
      init();
      lose(saved().passphrase);
      execSync((await open()).split('make a new passphrase: ')[1]!);
      assert.equal(await open(), '');
      assert.ok(readFileSync(saved().passphrase, 'utf8').length > 40);

      writeFileSync(stackFile, 'config: {}\nencryptionsalt: v1:c2FsdA==:v1:bm9uY2U=:dGV4dA==\n');
      lose(saved().passphrase);
      const message = await open();
      assert.ok(message.includes(saved().passphrase) && message.endsWith('restore ARCHIVE'), message);
    });

    it(`names the token that is ${how}, and does not stop a command that needs none`, async () => {
      init();
      lose(saved().token);
      assert.equal(await open(), '');
      assert.equal(process.env.PROXMOX_VE_API_TOKEN, undefined);
      assert.ok(savedTokenRemedy(directory, 'home', '').includes(saved().token));
    });

    it(`names a backend.json that is ${how}`, async () => {
      init('s3://states');
      lose(saved().backend);
      const message = await open();
      assert.ok(message.includes(saved().backend) && message.includes('{ "url": '), message);
    });

    it(`prints the content of an id file that is ${how}`, async () => {
      init();
      const file = join(directory, ID_FILE);
      lose(file);
      const message = await open();
      assert.ok(message.includes(file), message);
      writeFileSync(file, /\{"id".*\}/.exec(message)![0]);
      assert.equal(await open(), '');
      assert.equal(process.env.PROXMOX_VE_API_TOKEN, 'the token');
    });
  }

  it('lets no new stack replace the last copy of a missing state', async () => {
    init();
    const [state = ''] = states().names;
    const whole = '{"version":3,"checkpoint":{"latest":{"resources":[{"type":"talos:machine/secrets:Secrets"}]}}}';
    write(state, whole);
    watchState(states())[Symbol.dispose]();
    rmSync(states().states, { recursive: true });
    execSync(/To use that copy: (.*)/.exec(await open())![1]!);
    assert.deepEqual([await open(), readFileSync(state, 'utf8')], ['', whole]);

    rmSync(state);
    execSync(/on purpose: (.*)/.exec(await open())![1]!);
    assert.equal(await open(), '');
  });

  it('names an empty state that has no copy', async () => {
    init();
    const [state = ''] = states().names;
    write(state, '');
    const message = await open();
    assert.ok(message.includes(state) && message.includes('restore ARCHIVE'), message);
  });

  it('takes an empty note for a pause, which stops only unattended runs', async () => {
    init();
    await open();
    const project = { directory, stackName: 'home', stackFile };
    const note = join(states().recovery, '..', 'pause.json');
    write(note, '');
    assert.ok(pauseText((await readPause(project))!).includes(note));
    assert.equal(await (await watchPause(project, false))(), undefined);
    assert.match((await (await watchPause(project, true))()) ?? '', /pause --clear/);
    await pauseNote(project).write({});
    assert.equal(await readPause(project), undefined);
  });

  it('starts no empty etcd while the record of a rebuild is empty', () => {
    init();
    const file = rebuildRecordFile(directory, 'home');
    write(file, '');
    assert.throws(() => refuseUnfinishedRebuild(directory, 'home'), { message: new RegExp(RegExp.escape(file)) });
  });
});
