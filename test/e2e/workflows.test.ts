import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { savedAccess } from '../../config/run/savedAccess';
import { withValue } from '../../driver/stack/yamlEdit';
import { productionInventory } from '../../lab/inventory/production';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { freePorts } from '../../lab/kubernetes/ports';
import { S3Server } from '../../lab/s3/server';
import { createAuthority, issue } from '../../lab/world/certificates';
import { ensureTools } from '../../tools/index';
import { ActionsRunner, git, type Trigger } from '../support/actionsRunner';
import { generations, talosVersions } from '../support/engine-cluster';
import { GitHub } from '../support/github';
import { npmIn } from '../support/installedPackage';
import { useLab } from '../support/lab-suite';
import { testAddress, testNetwork } from '../support/network';
import { blocksOf } from '../support/runbooks';
import { REPOSITORY } from '../support/stack-files';
import { expressions } from '../support/workflows';
import { testPlainPulumi } from './cases/plainPulumi';

const BASE = 193;
const [OLD, NEW] = ['v1.14.7', 'v1.14.8'];
const KEYS = { accessKeyId: 'lab', secretAccessKey: 'only-for-the-lab' };
const STACK_FILE = 'cluster/Pulumi.home.yaml';
/** What the lab or this machine sets, and neither a new user nor a runner has. */
const UNSET = /^(PULUMI_(STACK|BACKEND_URL|CONFIG_PASSPHRASE)|PROXMOX_|SSL_CERT_FILE|NODE_EXTRA_CA_CERTS|AWS_)/;

/** Each test continues the one before. The project is a folder of its repository, and the S3 server has a private CA. */
describe('a project that `init` made', () => {
  const hosts = productionInventory(testNetwork(BASE)).hosts.slice(0, 1);
  // Without its nodes, the lab adds no workloads.
  const engine = useLab({ base: BASE, nodes: ['never built'], withoutStackFile: true, inventory: { hosts } });
  let github: GitHub;
  let bucket: S3Server;
  let runner: ActionsRunner;
  let machine: NodeJS.ProcessEnv;
  let root: string, clone: string, project: string, origin: string, authority: string;
  const secrets: Record<string, Record<string, string>> = {};

  /** As the owner, on their own machine. */
  async function shell(script: string, more: object = {}): Promise<string> {
    const env = { ...machine, ...more };
    return (await promisify(execFile)('bash', ['-euc', script], { cwd: project, env })).stdout;
  }

  function commit(branch: string, edit: (text: string) => string): string {
    const file = join(clone, STACK_FILE);
    writeFileSync(file, edit(readFileSync(file, 'utf8')));
    git(clone, 'commit', '--quiet', '--all', '--message', 'A change');
    git(clone, 'push', '--quiet', origin, `HEAD:refs/heads/${branch}`);
    return git(clone, 'rev-parse', 'HEAD');
  }

  const set = (path: string[], value: unknown) => commit('main', (text) => withValue(text, ['config', ...path], value));
  const running = () => Object.values(talosVersions(engine));

  /** Opens that many hours from now, for three hours. */
  function setWindow(hours: number): void {
    const cron = `0 ${(new Date().getUTCHours() + hours) % 24} * * *`;
    set(['prox-ops:rollout'], { ...SHORT_WATCH, windows: [{ cron, duration: '3h', timeZone: 'UTC' }] });
  }

  /** @returns what the jobs printed. */
  async function run(workflow: string, trigger: Trigger, expected: Record<string, string>): Promise<string> {
    const jobs = Object.entries(await runner.run(`prox-ops-${workflow}`, trigger));
    const log = jobs.map(([, job]) => job.log).join('');
    const started = jobs.flatMap(([name, { result }]) => (result === 'skipped' ? [] : [[name, result]]));
    assert.deepEqual(Object.fromEntries(started), expected, log);
    for (const secret of Object.values(secrets.production ?? {}))
      assert.ok(secret === KEYS.accessKeyId || !log.includes(secret), 'a secret in the log');
    return log;
  }

  async function startBucket(): Promise<void> {
    const [host, directory] = [testAddress(BASE, '0.2'), join(root, 's3')];
    mkdirSync(join(directory, 'objects/states'), { recursive: true });
    const own = await createAuthority({ commonName: 'S3', algorithm: 'ecdsa' });
    const { crt, key } = await issue(own, { commonName: host, ips: [host], server: true });
    const tls = { certificate: join(directory, 'tls.crt'), key: join(directory, 'tls.key') };
    authority = join(directory, 'ca.crt');
    writeFileSync(authority, own.crt);
    writeFileSync(tls.certificate, crt);
    writeFileSync(tls.key, key, { mode: 0o600 });
    const [port = 0] = await freePorts(host, 1);
    const { versitygw: binary } = await ensureTools(['versitygw']);
    bucket = new S3Server({ binary, directory, host, port, credentials: KEYS, tls });
    await bucket.start();
  }

  before(async () => {
    const kept = Object.entries(engine.lab.processEnvironment()).filter(([name]) => !UNSET.test(name));
    machine = { ...Object.fromEntries(kept), CI: '', PROX_OPS_NODE_NAME: '', AWS_EC2_METADATA_DISABLED: 'true' };
    root = dirname(engine.project);
    [clone, project, origin] = [join(root, 'home'), join(root, 'home/cluster'), join(root, 'origin.git')];
    mkdirSync(project, { recursive: true });
    git(clone, 'init', '--quiet', '--initial-branch', 'main');
    git(root, 'init', '--quiet', '--bare', '--initial-branch', 'main', origin);
    github = await GitHub.start();
    // A runner does not have the owner's private folder.
    const ofRunner = { machine: { ...machine, XDG_STATE_HOME: join(root, 'runner') }, evaluate: await expressions() };
    runner = new ActionsRunner({ ...ofRunner, folder: root, origin, github, secrets });
    await startBucket();
    await npmIn(project, 'init', '--yes');
    await npmIn(project, 'install', `./${await npmIn(project, 'pack', REPOSITORY, '--silent')}`);
  });

  after(async () => {
    await bucket?.stop();
    await github?.close();
  });

  testPlainPulumi(engine, () => project);

  describe('the workflows of `ci init`', () => {
    it('are written only after the state has moved into a bucket, as the refusal says', async () => {
      await assert.rejects(shell('npx prox-ops ci init'), {
        code: 2,
        stderr: /its backend is file:.*docs\/state\.md#move-the-state-into-a-bucket/,
      });
      const keys = { AWS_ACCESS_KEY_ID: KEYS.accessKeyId, AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey };
      const trust = { AWS_CA_BUNDLE: authority, NODE_EXTRA_CA_CERTS: authority };
      const move = blocksOf('move-state').map(({ text }) => text);
      // The secrets in the stack file must still open afterwards.
      await shell(
        'echo http://127.0.0.1:1/only-for-the-lab >../webhook; npx prox-ops secrets set webhook ../webhook; rm ../webhook',
      );
      await shell(move.join('\n'), {
        ...keys,
        ...trust,
        PULUMI_STACK: 'home',
        BUCKET_URL: bucket.backendUrl('states'),
      });
      assert.equal(existsSync(savedAccess(project, 'home').state), false);
      assert.match(await shell('npx prox-ops ci init'), /\.github\/state-ca\.pem/);
      writeFileSync(join(clone, '.github/state-ca.pem'), readFileSync(authority));
      const printed = await shell('npx prox-ops ci init');
      const saved = [...printed.matchAll(/gh secret set (\w+) --env "\$name" < (\S+)/g)];
      assert.equal(saved.length, 2, printed);
      const read = saved.map(([, name, file = '']) => [name, readFileSync(join(project, file), 'utf8').trim()]);
      secrets.plan = secrets.production = { ...Object.fromEntries(read), ...keys };
      git(clone, 'add', '--all');
      setWindow(12);
    });

    it('stop before they use a secret while every branch may use the environment', async () => {
      github.environments.set('production', 'all');
      const log = await run('rollout', { name: 'schedule' }, { roll: 'failure' });
      assert.match(log, /production: .*all branches/);
      assert.doesNotMatch(log, /ci roll/);
      for (const name of ['plan', 'production']) github.environments.set(name, [{ type: 'branch', name: 'main' }]);
    });

    it("move Renovate's release to the other slot, and post the plan", async () => {
      const base = { sha: git(clone, 'rev-parse', 'HEAD') };
      const sha = commit('renovate/talos', (text) => text.replace(`talos: ${OLD}`, `talos: ${NEW}`));
      const head = { sha, ref: 'renovate/talos', repo: { full_name: github.repository } };
      github.addPullRequest(1);
      const trigger = { name: 'pull_request_target', event: { pull_request: { number: 1, base, head } } };
      await run('plan', trigger, { release: 'success', plan: 'success', comment: 'success' });
      const releases = parse(git(origin, 'show', `renovate/talos:${STACK_FILE}`)).config['prox-ops:releases'];
      assert.deepEqual([releases.active, releases.a.talos, releases.b.talos], ['a', NEW, OLD]);
      const [plan, policies] = github.comments.get(1) ?? [];
      assert.match(plan?.body ?? '', /home-ctrl-1.*v1\.14\.8/);
      assert.match(policies?.body ?? '', /^<!-- prox-ops: policies -->/);
    });

    it('change no node after the merge while the maintenance window is closed, and open an issue', async () => {
      git(clone, 'pull', '--quiet', '--ff-only', origin, 'renovate/talos');
      git(clone, 'push', '--quiet', origin, 'main');
      assert.match(await run('rollout', { name: 'push' }, { roll: 'success' }), /maintenance window/);
      assert.deepEqual(running(), [OLD]);
      await run('checks', { name: 'schedule' }, { run: 'success', report: 'success' });
      assert.deepEqual(
        github.open().map(({ title }) => title),
        ['home: some versions are not the wanted ones'],
      );
    });

    it('upgrade the cluster on schedule once the window is open, keep the report and close the issue', async () => {
      setWindow(0);
      await run('rollout', { name: 'schedule' }, { roll: 'success' });
      assert.deepEqual(running(), [NEW]);
      const reports = join(runner.artifacts, 'report-roll');
      const events = readdirSync(reports).find((name) => name.endsWith('.jsonl')) ?? '';
      const { options, reason } = JSON.parse(readFileSync(join(reports, events), 'utf8').split('\n')[0] ?? '');
      assert.deepEqual([options.unattended, options.timeLimit], [true, 4 * 3600]);
      assert.equal(reason, 'maintenance window');
      await run('checks', { name: 'schedule' }, { run: 'success', report: 'success' });
      assert.deepEqual(github.open(), []);
    });

    it('without windows, leave a change of the hardware to a run by hand, which also ignores them', async () => {
      const before = generations(engine);
      set(['prox-ops:rollout'], SHORT_WATCH);
      set(['prox-ops:roles', 'controlplane', 'cores'], 3);
      assert.match(
        await run('rollout', { name: 'push' }, { roll: 'success' }),
        /wait for a person[^]*No rollout is due/,
      );
      assert.equal(existsSync(join(runner.artifacts, 'report-roll')), false);
      setWindow(12);
      const inputs = { strategy: 'as in the stack file', 'approve-major': false, reason: 'more cores; $(false)' };
      await run('rollout', { name: 'workflow_dispatch', inputs }, { roll: 'success' });
      assert.deepEqual(generations(engine), before);
      const { vmid } = engine.lab.status().vms.find(({ name }) => name === 'home-ctrl-1') ?? assert.fail();
      assert.equal(engine.lab.parts.proxmox.hardware(vmid)?.cores, 3);
    });
  });
});
