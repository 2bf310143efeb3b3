import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import * as s3 from '@aws-sdk/client-s3';
import { LocalWorkspace, PulumiCommand, Stack } from '@pulumi/pulumi/automation';
import { expireOldFiles } from '../../driver/features/expiry/afterRun';
import type { LoggedEvent } from '../../driver/run/runLog';
import { createLabProject, LAB_PASSPHRASE, LAB_STACK } from '../../lab/inventory/project';
import { freePorts } from '../../lab/kubernetes/ports';
import { launchersDirectory } from '../../lab/locations';
import { S3_REGION, S3Server } from '../../lab/s3/server';
import { ensureTools } from '../../tools/index';
import { powerCut, waitForOutput } from '../support/engine-cluster';
import { testAddress, testNetwork } from '../support/network';
import { REPOSITORY } from '../support/stack-files';
import { assertBothChangesKept } from '../support/state-race';
import { savedVariables } from '../support/variables';

const BASE = 28;
const BUCKET = 'states';
const LOCKS = `.pulumi/locks/organization/prox-ops/${LAB_STACK}/`;
const STATE = `.pulumi/stacks/prox-ops/${LAB_STACK}.json`;

interface Finished {
  code: number | null;
  output: string;
  stdout: string;
}

interface Deployment {
  version: number;
  deployment: { resources: { outputs?: unknown }[] };
}

/** The real Pulumi CLI with its state in a real S3 server with versioning. */
describe('the state in an S3 bucket', () => {
  let root: string;
  let server: S3Server;
  let client: s3.S3Client;
  let environment: NodeJS.ProcessEnv;
  const children = new Set<ChildProcess>();

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-backend-'));
    const tools = await ensureTools(['pulumi', 'versitygw']);
    const host = testAddress(BASE, '0.1');
    const [port = 0] = await freePorts(host, 1);
    const credentials = { accessKeyId: 'lab', secretAccessKey: 'only-for-the-lab' };
    server = new S3Server({ binary: tools.versitygw, directory: join(root, 's3'), host, port, credentials });
    await server.start();
    client = new s3.S3Client({ endpoint: server.endpoint, region: S3_REGION, forcePathStyle: true, credentials });
    await client.send(new s3.CreateBucketCommand({ Bucket: BUCKET }));
    const versions = { Bucket: BUCKET, VersioningConfiguration: { Status: 'Enabled' as const } };
    await client.send(new s3.PutBucketVersioningCommand(versions));
    environment = {
      ...process.env,
      PATH: [launchersDirectory(), dirname(tools.pulumi), process.env.PATH].join(delimiter),
      PULUMI_HOME: join(root, 'home'),
      PULUMI_STACK: LAB_STACK,
      PULUMI_BACKEND_URL: server.backendUrl(BUCKET),
      PULUMI_CONFIG_PASSPHRASE: LAB_PASSPHRASE,
      PULUMI_SKIP_UPDATE_CHECK: 'true',
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    const project = { directory: join(root, 'project'), repository: REPOSITORY, network: testNetwork(BASE) };
    createLabProject({ ...project, rollout: { lockTimeout: 1 } });
    holdingProject();
    const init = await pulumi('stack', 'init', LAB_STACK);
    assert.equal(init.code, 0, init.output);
  });

  after(async () => {
    for (const child of children) powerCut(child);
    await server.stop();
    client.destroy();
    rmSync(root, { recursive: true, force: true });
  });

  it('refuses a second run, names the first one, and changes nothing', async () => {
    const holder = await hold();
    const before = await versions(STATE);
    const second = await proxOps('abort');
    assert.equal(second.code, 5, second.output);
    assert.match(second.output, new RegExp(`@${hostname()} \\(pid ${holder.pid}\\)`));
    assert.deepEqual(await versions(STATE), before);
    const unlock = await proxOps('unlock');
    assert.equal(unlock.code, 5, unlock.output);

    assert.equal((await locks()).length, 1);
    powerCut(holder);
    await once(holder, 'close');
  });

  it('shows the lock of a dead run with its owner and age, and clears it', async () => {
    assert.equal((await locks()).length, 1, 'the killed run left its lock');
    const unlock = await proxOps('unlock');
    assert.equal(unlock.code, 0, unlock.output);
    assert.match(unlock.output, new RegExp(`@${hostname()} \\(pid \\d+\\).* \\d+ s ago`));

    assert.deepEqual(await locks(), []);
    assert.deepEqual(JSON.parse((await proxOps('unlock', '--json')).stdout).locks, []);
  });

  it('clears a lock of another machine only with --yes and the name of its owner', async () => {
    const lock = { pid: 1, username: 'ops', hostname: 'elsewhere', timestamp: new Date().toISOString() };
    const Key = `${LOCKS}0b1c.json`;
    await client.send(new s3.PutObjectCommand({ Bucket: BUCKET, Key, Body: JSON.stringify(lock) }));
    const asked = await proxOps('unlock');
    assert.equal(asked.code, 5, asked.output);
    assert.match(asked.output, /prox-ops unlock --yes --owner ops@elsewhere/);
    assert.equal((await proxOps('unlock', '--yes')).code, 1);
    assert.equal((await proxOps('unlock', '--yes', '--owner', 'root@elsewhere')).code, 5);
    assert.deepEqual(await locks(), [Key]);
    const cleared = await proxOps('unlock', '--json', '--yes', '--owner', 'ops@elsewhere');
    assert.equal(cleared.code, 0, cleared.output);
    const { locks: shown } = JSON.parse(cleared.stdout) as { locks: { owner: string; cleared: boolean }[] };
    assert.deepEqual(
      shown.map(({ owner, cleared }) => [owner, cleared]),
      [['elsewhere', true]],
    );
    assert.deepEqual(await locks(), []);
  });

  it('changes nothing when the state cannot be reached, or not with these credentials', async () => {
    const wrong = await proxOps('up', { AWS_SECRET_ACCESS_KEY: 'wrong' });
    assert.equal(wrong.code, 2, wrong.output);
    assert.match(wrong.output, /s3:\/\/states/);
    assert.match(wrong.output, /SignatureDoesNotMatch/);
    await server.stop();
    const gone = await proxOps('up');
    await server.start();
    assert.equal(gone.code, 2, gone.output);

    assert.match(gone.output, /connection refused/);
    assert.doesNotMatch(gone.output, /\n +at /);
  });

  it('loses no change of another run while prox-ops edits the state', async () => {
    const restoreVariables = savedVariables();
    // The client for S3 in this process reads them, too.
    Object.assign(process.env, environment);
    try {
      const pulumiCommand = await PulumiCommand.get({ skipVersionCheck: true });
      const workspace = await LocalWorkspace.create({ workDir: join(root, 'project'), pulumiCommand });
      await assertBothChangesKept(await Stack.select(LAB_STACK, workspace), 'prox-ops');
    } finally {
      restoreVariables();
    }
  });

  it('lets the copies of old updates expire, but not one from before a run', async () => {
    const history = `.pulumi/history/prox-ops/${LAB_STACK}/`;
    const update = async (): Promise<string[]> => {
      const before = await keys(history);
      const args = ['up', '--yes', '--skip-preview', '--non-interactive'];
      const { code, output } = await finished(start('pulumi', args, join(root, 'holding'), { ENDS: '1' }));
      assert.equal(code, 0, output);
      return (await keys(history)).filter((key) => !before.includes(key));
    };
    const direct = await update();
    const began = Date.now();
    const own = await update();
    const later = Array.from({ length: 20 }, (_, n) => `${history}${LAB_STACK}-${Date.now() + n}000000.history.json`);
    for (const Key of later) await client.send(new s3.PutObjectCommand({ Bucket: BUCKET, Key, Body: '{}' }));

    const directory = join(root, 'project');
    const project = { directory, stackName: LAB_STACK, stackFile: join(directory, `Pulumi.${LAB_STACK}.yaml`) };
    const events = [{ type: 'run.finished', at: new Date(began).toISOString(), exitCode: 0 }] as LoggedEvent[];
    const log = { events, notice: (_: string, message: string) => assert.fail(message) };
    const restoreVariables = savedVariables();
    Object.assign(process.env, environment);
    const inFiveWeeks = began + 35 * 86_400_000;
    await expireOldFiles({ project, runId: '', log, isUnattended: false }, inFiveWeeks).finally(restoreVariables);

    const left = await keys(history);
    const kept = (all: string[]): number => all.filter((key) => left.includes(key)).length;
    assert.deepEqual([direct.length, own.length, kept(direct), kept(own), kept(later)], [2, 2, 2, 0, 20]);
  });

  it('keeps old versions of the state: the first one can be restored after 30 more writes', async () => {
    await write(0, 0);
    const [first = ''] = await versions(STATE);
    await write(1, 30);
    const kept = await versions(STATE);
    assert.ok(kept.indexOf(first) >= 30, `${kept.indexOf(first)} newer versions`);
    await client.send(new s3.PutObjectCommand({ Bucket: BUCKET, Key: STATE, Body: '{"version":' }));
    const damaged = await proxOps('up');
    assert.equal(damaged.code, 2, damaged.output);
    assert.match(damaged.output, /cannot be read/);
    const CopySource = `${BUCKET}/${STATE}?versionId=${first}`;
    await client.send(new s3.CopyObjectCommand({ Bucket: BUCKET, Key: STATE, CopySource }));
    assert.deepEqual((await exported()).deployment.resources[0]?.outputs, { number: 0 });
  });

  it('can restore a deleted state', async () => {
    const [latest = ''] = await versions(STATE);
    await client.send(new s3.DeleteObjectCommand({ Bucket: BUCKET, Key: STATE }));
    assert.notEqual((await pulumi('stack', 'export')).code, 0);
    const CopySource = `${BUCKET}/${STATE}?versionId=${latest}`;
    await client.send(new s3.CopyObjectCommand({ Bucket: BUCKET, Key: STATE, CopySource }));
    assert.deepEqual((await exported()).deployment.resources[0]?.outputs, { number: 0 });
  });

  /** Writes numbered states. */
  async function write(from: number, to: number): Promise<void> {
    const { version, deployment } = await exported();
    const urn = `urn:pulumi:${LAB_STACK}::prox-ops::pulumi:pulumi:Stack::prox-ops-${LAB_STACK}`;
    const file = join(root, 'next.json');
    for (let number = from; number <= to; number++) {
      const resources = [{ urn, custom: false, type: 'pulumi:pulumi:Stack', outputs: { number } }];
      writeFileSync(file, JSON.stringify({ version, deployment: { ...deployment, resources } }));
      const imported = await pulumi('stack', 'import', '--file', file);
      assert.equal(imported.code, 0, imported.output);
    }
  }

  /** Creates the same project and stack with a program that never ends, unless ENDS is set. */
  function holdingProject(): void {
    const directory = join(root, 'holding');
    mkdirSync(directory);
    writeFileSync(join(directory, 'Pulumi.yaml'), 'name: prox-ops\nruntime: nodejs\nmain: index.js\n');
    writeFileSync(join(directory, 'package.json'), '{"name":"holding"}');
    const holds = 'module.exports = () => new Promise(() => setInterval(() => {}, 60_000));';
    const program = `console.log('holding'); if (!process.env.ENDS) ${holds}`;
    writeFileSync(join(directory, 'index.js'), program);
    symlinkSync(join(REPOSITORY, 'node_modules'), join(directory, 'node_modules'));
  }

  async function hold(): Promise<ChildProcess> {
    const args = ['up', '--yes', '--skip-preview', '--color', 'never', '--non-interactive'];
    const child = start('pulumi', args, join(root, 'holding'));
    await waitForOutput(child, /holding/);
    return child;
  }

  const locks = (): Promise<string[]> => keys(LOCKS);

  async function keys(Prefix: string): Promise<string[]> {
    const { Contents = [] } = await client.send(new s3.ListObjectsV2Command({ Bucket: BUCKET, Prefix }));
    return Contents.map(({ Key = '' }) => Key);
  }

  /** Ids of an object's versions, newest first. */
  async function versions(Prefix: string): Promise<string[]> {
    const { Versions = [] } = await client.send(new s3.ListObjectVersionsCommand({ Bucket: BUCKET, Prefix }));
    return Versions.filter(({ Key }) => Key === Prefix).map(({ VersionId = '' }) => VersionId);
  }

  async function exported(): Promise<Deployment> {
    const { code, stdout, output } = await pulumi('stack', 'export');
    assert.equal(code, 0, output);
    return JSON.parse(stdout) as Deployment;
  }

  function pulumi(...args: string[]): Promise<Finished> {
    return finished(start('pulumi', [...args, '--non-interactive'], join(root, 'project')));
  }

  function proxOps(...args: (string | NodeJS.ProcessEnv)[]): Promise<Finished> {
    const words = args.filter((arg) => typeof arg === 'string');
    const extra = args.find((arg) => typeof arg !== 'string');
    const file = join(REPOSITORY, 'driver/bin/prox-ops.js');
    return finished(start(process.execPath, [file, ...words], join(root, 'project'), extra));
  }

  function start(command: string, args: string[], cwd: string, extra: NodeJS.ProcessEnv = {}): ChildProcess {
    const child = spawn(command, args, { cwd, env: { ...environment, ...extra }, stdio: ['ignore', 'pipe', 'pipe'] });
    children.add(child);
    child.on('close', () => children.delete(child));
    return child;
  }

  async function finished(child: ChildProcess): Promise<Finished> {
    let [stdout, output] = ['', ''];
    child.stdout?.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
      output += chunk.toString();
    });
    child.stderr?.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, stdout, output };
  }
});
