import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, dirname, join } from 'node:path';
import { stateWithoutCli } from '../../../driver/engine/state/directRead';
import { callPulumi } from '../../../driver/engine/pulumi/engineCommand';
import { filesAt } from '../../../driver/engine/locks/files';
import { cliLocks } from '../../../driver/engine/locks/throughCli';
import type * as Projects from '../../../driver/engine/project/project';
import { readState } from '../../../driver/engine/state/state';
import { writeState } from '../../../driver/engine/state/stateFile';
import { readFromTags, writeToTags } from '../../../driver/engine/stores/cliNotes';
import { NoState } from '../../../driver/engine/state/unreadableState';
import { ensureTools } from '../../../tools/index';
import { emptyProject } from '../../driver/features/backup/sample';
import { AzureBlobs, type BlobRequest } from '../../support/azure-blobs';
import { REPOSITORY } from '../../support/stack-files';
import { savedVariables } from '../../support/variables';

// It loads other modules on demand, which works only in compiled code.
const { openStack } = createRequire(__filename)(
  join(REPOSITORY, 'build/driver/engine/project/project'),
) as typeof Projects;

const STATE = '.pulumi/stacks/prox-ops/home.json.gz';
const LOCKS = '.pulumi/locks/organization/prox-ops/home/';

/** With the real CLI and a compressed state. Pulumi has the same code for PostgreSQL, Google Cloud Storage and Azure. */
describe('a question to Pulumi', function () {
  this.timeout(300_000);
  const project = emptyProject();
  let azure: AzureBlobs;
  let restoreVariables: () => void;

  const pulumi = (...args: string[]) => callPulumi(project, args);
  const locks = () => cliLocks({ name: 'home', workspace: { workDir: project.directory, envVars: {} } } as never);
  const writes = () => azure.requests.filter(({ verb, name }) => /PUT|DELETE/.test(verb) && !name.startsWith(LOCKS));
  const listsStates = ({ verb, name }: BlobRequest) => verb === 'LIST' && name.startsWith('.pulumi/stacks/');
  const readsTags = ({ verb, name }: BlobRequest) => verb === 'GET' && name.endsWith('.pulumi-tags');
  /** Fails those of the matching requests whose number, from 1, is chosen. */
  const fail = (matches: (request: BlobRequest) => boolean, isChosen: (count: number) => boolean) => {
    let count = 0;
    azure.fails = (request) => matches(request) && isChosen(++count);
  };
  const listsOurState = (request: BlobRequest) => listsStates(request) && request.name.endsWith('home.json');

  beforeEach(async () => {
    restoreVariables = savedVariables();
    const tools = await ensureTools(['pulumi', 'talosctl']);
    azure = new AzureBlobs();
    Object.assign(process.env, await azure.start(), {
      PATH: [dirname(tools.pulumi), process.env.PATH].join(delimiter),
      PROX_OPS_TALOSCTL: tools.talosctl,
      PULUMI_HOME: join(project.directory, 'home'),
      PULUMI_CONFIG_PASSPHRASE: 'test',
      PULUMI_DIY_BACKEND_GZIP: 'true',
      PULUMI_SKIP_UPDATE_CHECK: 'true',
    });
    writeFileSync(join(project.directory, 'Pulumi.yaml'), 'name: prox-ops\nruntime: nodejs\n');
    await pulumi('stack', 'init', 'home');
    azure.requests.length = 0;
  });

  afterEach(() => {
    azure.stop();
    restoreVariables();
  });

  it('about the locks never writes the state, whichever read fails', async () => {
    await locks().list();
    const isRead = ({ verb }: BlobRequest) => !/PUT|DELETE/.test(verb);
    const reads = azure.requests.filter(isRead).length;
    for (let failing = 1; failing <= reads; failing++) {
      fail(isRead, (count) => count === failing);
      await locks()
        .list()
        .catch((error: Error) => assert.match(error.message, /cannot be read/));
      assert.deepEqual(writes(), [], `read ${failing} has failed`);
    }
    assert.ok(![...azure.blobs.keys()].some((name) => name.startsWith(LOCKS)));
  });

  it('about the locks names the holder, and fails if they cannot be listed', async () => {
    const lock = { pid: 7, username: 'ann', hostname: 'laptop', timestamp: '2027-01-01T10:00:00Z' };
    azure.blobs.set(`${LOCKS}a.json`, Buffer.from(JSON.stringify(lock)));
    const since = new Date(lock.timestamp);
    assert.deepEqual(await locks().list(), [{ id: 'a', user: 'ann', host: 'laptop', pid: 7, since }]);
    azure.fails = ({ name }) => name === LOCKS;
    await assert.rejects(locks().list(), /cannot be read/);
  });

  it('does not take a failed listing for a stack without a state, or without a pause', async () => {
    await writeToTags(project, 'pause', '1');
    const stack = await openStack(project);
    fail(listsOurState, (count) => count === 1);
    await assert.rejects(readFromTags(project, 'pause'), /The stack exists, but/);
    fail(listsOurState, (count) => count === 1);
    await assert.rejects(readState(stack), /The stack exists, but/);
    azure.fails = () => false;
    azure.blobs.delete(STATE);
    await assert.rejects(readState(stack), NoState);
  });

  it('does not create a stack over its state while listings fail', async () => {
    azure.fails = listsStates;
    await assert.rejects(openStack(project, true), /cannot be read/);
    assert.deepEqual(writes(), []);
  });

  for (const [fault, text] of Object.entries({
    'an open bracket': 'config:\n  prox-ops:cluster: [\n',
    'a tab': 'config:\n\tprox-ops:cluster: {}\n',
    'a key that occurs twice': 'config: {}\nconfig: {}\n',
    'a list for its configuration': 'config:\n  - name\n',
  }))
    it(`blames the stack file of a new stack for ${fault}, and not the state`, async () => {
      const stackFile = join(project.directory, 'Pulumi.test.yaml');
      writeFileSync(stackFile, text);
      const opening = openStack({ ...project, stackName: 'test', stackFile }, true);
      await assert.rejects(opening, { message: /^\S+Pulumi\.test\.yaml: \d+ problems?:\n[^]*line \d/ });
      assert.equal(readFileSync(stackFile, 'utf8'), text);
      assert.deepEqual(writes(), []);
    });

  it('leaves the stack selected that the user has selected, and creates one that is missing', async () => {
    await openStack({ ...project, stackName: 'test', stackFile: join(project.directory, 'Pulumi.test.yaml') }, true);
    await openStack(project, true);
    assert.equal(await pulumi('stack', '--show-name'), 'test');
  });

  it('about the configuration leaves a stack file without its salt as it is', async () => {
    await pulumi('config', 'set', 'token', 'a-secret', '--secret');
    const stack = await openStack(project);
    assert.equal((await stack.getAllConfig())['prox-ops:token']?.value, 'a-secret');
    const text = readFileSync(project.stackFile, 'utf8').replace(/^encryptionsalt.*\n/m, '');
    writeFileSync(project.stackFile, text);
    await stack.getAllConfig().catch(() => undefined);
    assert.equal(readFileSync(project.stackFile, 'utf8'), text);
  });

  it("brings back the user's own tags, too, if Pulumi drops them in a write", async () => {
    const own = JSON.stringify({ version: 1, tags: { team: '-photos' } });
    azure.blobs.set('.pulumi/stacks/prox-ops/home.pulumi-tags', Buffer.from(own));
    fail(readsTags, (count) => count === 2);
    await writeToTags(project, 'last-backup', '2');
    const tags: unknown = JSON.parse(await pulumi('stack', 'tag', 'ls', '--json'));
    assert.deepEqual(tags, { team: '-photos', 'prox-ops:last-backup': '2' });
  });

  it('keeps a pause that Pulumi has dropped in a write which then fails', async () => {
    await writeToTags(project, 'pause', '1');
    fail(readsTags, (count) => count > 1);
    await assert.rejects(writeToTags(project, 'last-backup', '2'), /could not read the tags/);
    azure.fails = () => false;
    assert.equal(await readFromTags(project, 'pause'), '1');
    await writeToTags(project, 'last-backup', '2');
    assert.equal(await pulumi('stack', 'tag', 'get', 'prox-ops:pause'), '1');
    assert.deepEqual(readdirSync(join(project.directory, '.prox-ops')), ['.pulumi']);
  });

  it('gets no outdated state after the compression was switched on', async () => {
    const directory = join(project.directory, 'state');
    mkdirSync(directory);
    Object.assign(process.env, { PULUMI_BACKEND_URL: `file://${directory}`, PULUMI_DIY_BACKEND_GZIP: 'false' });
    const stack = await openStack(project, true);
    const { version, deployment } = await stack.exportStack();
    const type = 'pulumi:pulumi:Stack';
    const resources = [{ urn: `urn:pulumi:home::prox-ops::${type}::prox-ops-home`, type, custom: false }];
    process.env.PULUMI_DIY_BACKEND_GZIP = 'true';
    const next = { version, deployment: { ...(deployment as object), resources } };
    await writeState(filesAt({ kind: 'file', directory }), stack, next);
    assert.equal(await stateWithoutCli(stack), undefined);
    assert.equal((await readState(stack)).resources().length, 1);
  });
});
