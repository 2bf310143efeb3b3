import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1Namespace, V1Node, V1NodeList, V1Pod, V1PodList } from '@kubernetes/client-node';
import { triggerManifests } from '../../../config/automation/triggerObjects';
import { clientOf } from '../../../lab/cli/context';
import { command } from '../../../lab/real/command';
import { OLDEST } from '../../../lab/real/site';
import { ensureTools } from '../../../tools/index';
import { AUTOMATION } from '../../components/support/automation';
import { configIn } from '../../support/typed-stacks';
import { eventually, MINUTE, RealLab } from '../harness';
import { addArgoImages, ARGO, installArgo, podsOf, statusOf, submit } from './argo';
import { DEFINITIONS, RUNNERS, runners, SECRET } from './controllers';
import { addDriverImage, addIdleController, addRunnerImage, CHECKOUT, PROXMOX_CA, userProject } from './images';

const WORKERS = ['lab-work-1', 'lab-work-2'];
/** The first in the plan, so the run has to change the order. */
const [OWN, OTHER] = WORKERS as [string, string];
const LABEL = 'prox-ops.io/awaits-turn';
const COMPLETED = '--for=jsonpath={.metadata.labels.workflows\\.argoproj\\.io/completed}=true';
/** A run at the full hour would take the mutex from those of a test. */
const SUSPENDED = '{"spec":{"suspend":true}}';

/** Each test continues with the cluster of the one before it. */
describe('a rollout from inside a cluster of real Talos nodes', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  const keys = { AWS_ACCESS_KEY_ID: 'lab', AWS_SECRET_ACCESS_KEY: randomUUID() };
  let lab: RealLab;
  const servers: ChildProcess[] = [];
  let backend: string;
  let project: string;

  const inLab = (name: string) => join(lab.target.directory.path, name);

  /** Starts a script of this folder in the lab's network. @returns the URL that it prints. */
  async function serve(script: string, ...args: string[]): Promise<string> {
    const network = `--net=/proc/${clientOf(lab.target).record.pid}/ns/net`;
    const node = [process.execPath, '--no-warnings', '--require', 'tsx/cjs', join(__dirname, script), ...args];
    const child = spawn('nsenter', [network, ...node], { stdio: ['pipe', 'pipe', 'inherit'] });
    servers.push(child);
    const url = String((await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]))[0]).trim();
    assert.match(url, /^(s3|https):/);
    return url;
  }

  /** Commits the project with the lab's stack file as it is now. */
  async function commitProject() {
    copyFileSync(join(lab.target.directory.project, 'Pulumi.lab.yaml'), join(project, 'Pulumi.lab.yaml'));
    const settings = ['user.name=lab', 'user.email=lab@lab.test', 'commit.gpgSign=false'].flatMap((one) => ['-c', one]);
    const git = (...args: string[]) =>
      command('git', [...settings, '--git-dir', inLab('git'), '--work-tree=.', ...args], { cwd: project });
    await git('init', '--initial-branch=main');
    await git('add', '.');
    await git('commit', '--quiet', '--message=Change the workers');
    // Otherwise the server packs npm's cache again for each pod.
    await git('repack', '-adq', '--window=0');
  }

  const proxOps = (...args: string[]) =>
    lab.succeeds('run', 'env', `PULUMI_BACKEND_URL=${backend}`, 'prox-ops', ...args);

  function secretIn(namespace: string) {
    const { passphrase, proxmoxToken } = lab.target.directory;
    const stringData = {
      ...keys,
      PULUMI_BACKEND_URL: backend,
      PULUMI_CONFIG_PASSPHRASE: readFileSync(passphrase, 'utf8').trim(),
      PROXMOX_VE_API_TOKEN: readFileSync(proxmoxToken, 'utf8').trim(),
      NODE_EXTRA_CA_CERTS: PROXMOX_CA,
      PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: 'true',
    };
    return { apiVersion: 'v1', kind: 'Secret', metadata: { name: SECRET, namespace }, stringData };
  }

  async function addAutomation() {
    const repository = await serve('git.ts', inLab('git'), inLab('git.crt'));
    await addArgoImages(lab, inLab('git.crt'));
    await installArgo(lab);
    await lab.apply(...DEFINITIONS);
    const { configUrl, image } = AUTOMATION.runners!;
    const trigger = { image: await addDriverImage(lab), repository, stack: 'lab' };
    lab.set('automation', { runners: { configUrl, image, ports: [9000] }, trigger });
    await proxOps('up', '--yes');
    await lab.kubectl('patch', '-n', ARGO, 'cronworkflow/prox-ops-rollout-window-1', '--type=merge', '-p', SUSPENDED);
    await lab.apply(secretIn(RUNNERS), secretIn(ARGO));
  }

  before(async function () {
    // A new machine compiles Talos and Argo first.
    this.timeout(60 * MINUTE);
    Object.assign(process.env, keys);
    lab = await RealLab.startWith(OLDEST, 'test-in-cluster', 1, 2);
    backend = await serve('bucket.ts', (await ensureTools(['versitygw'])).versitygw, inLab('s3'));
    await addIdleController(lab);
    await proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await addAutomation();
    // A change that replaces only the workers: a pod may not replace the only control plane.
    for (const worker of WORKERS) lab.set(`nodes.${worker}.hardware.cores`, 1);
    lab.set('rollout.strategy', 'replace');
    project = await userProject(lab);
    await addRunnerImage(lab, project);
  });

  after(async () => {
    await lab?.close();
    for (const server of servers) server.stdin?.end();
    for (const name of Object.keys(keys)) delete process.env[name];
  });

  const isReady = ({ metadata, status }: V1Pod) =>
    !metadata?.deletionTimestamp && status?.containerStatuses?.[0]?.ready;

  async function runnersOn(node: string) {
    const { items } = await lab.get<V1PodList>('pods', '-n', RUNNERS, '-l', 'app.kubernetes.io/component=runner');
    return items.filter((pod) => isReady(pod) && pod.spec?.nodeName === node).map(({ metadata }) => metadata!.name!);
  }

  const job = (runner: string, ...words: string[]) =>
    lab.command('run', 'kubectl', 'exec', '-n', RUNNERS, runner, '-c', 'runner', '--', ...words);

  async function labelled() {
    const { items } = await lab.get<V1NodeList>('nodes', '-l', LABEL);
    return items.map(({ metadata }) => metadata?.name);
  }

  async function condition() {
    const [{ status, reason } = assert.fail()] = (await lab.get<V1Namespace>('namespace/prox-ops')).status!.conditions!;
    return `${status} ${reason}`;
  }

  it('starts runners whose jobs have a writable home, but no token and no role', async () => {
    // Both start on one node, as after a drain of the other.
    await lab.kubectl('cordon', OTHER);
    await lab.apply(await runners(lab));
    await eventually(async () => assert.equal((await runnersOn(OWN)).length, 2), 120);
    await lab.kubectl('uncordon', OTHER);
    const [runner = ''] = await runnersOn(OWN);

    const { output } = await job(runner, 'sh', '-c', 'touch ~/file && ! test -e /var/run/secrets && id -u');

    assert.equal(output, '1001\n');
    const as = `--as=system:serviceaccount:${RUNNERS}:prox-ops-runner`;
    assert.equal((await lab.command('run', 'kubectl', 'auth', 'can-i', 'list', 'nodes', as)).stdout, 'no\n');
  });

  it('replaces the other worker in a job, which stops before its own node and moves the idle runner away', async () => {
    const [runner = ''] = await runnersOn(OWN);
    const steps = `cp -R ${CHECKOUT} ~/work && cd ~/work && npm ci && node_modules/.bin/prox-ops roll --unattended -s lab`;

    const { replaced } = await lab.watching(async () => {
      const { code, output } = await job(runner, 'sh', '-c', steps);
      assert.equal(code, 6, output);
    });

    assert.deepEqual(replaced, [OTHER]);
    assert.deepEqual([await labelled(), await condition()], [[OWN], 'True HandedOver']);
    assert.deepEqual(await runnersOn(OWN), [runner]);
    await lab.kubectl('delete', 'pod', '-n', RUNNERS, runner);
    await eventually(async () => assert.equal((await runnersOn(OTHER)).length, 2), 120);
  });

  it('continues in a workflow of Argo, which holds its mutexes and hands over to the other worker', async () => {
    // The new worker must change again, so this run also comes to its own node.
    lab.set(`nodes.${OTHER}.hardware.cores`, 2);
    await commitProject();

    const { replaced } = await lab.watching(async () => {
      await submit(lab, 'first');
      await eventually(async () => assert.equal((await statusOf(lab, 'first')).phase, 'Running'));
      await submit(lab, 'second');
      await eventually(async () => assert.match((await statusOf(lab, 'second')).message ?? '', /Waiting for .*Mutex/));
      const [first, second] = [await statusOf(lab, 'first'), await statusOf(lab, 'second')];
      assert.deepEqual([second.phase, podsOf(second)], ['Pending', []]);
      assert.deepEqual(
        first.synchronization?.mutex?.holding?.map(({ mutex }) => mutex),
        ['argo/Mutex/capi-rollout-default-lab', 'argo/Mutex/prox-ops-rollout-lab'],
      );
      // Argo forgets who holds a mutex when the drain restarts its controller. Then either workflow may get it.
      await lab.kubectl('delete', '-n', ARGO, 'workflow/second');
      await lab.kubectl('wait', '--timeout=20m', COMPLETED, '-n', ARGO, 'workflow/first');
    });

    const status = await statusOf(lab, 'first');
    const pods = podsOf(status);
    assert.deepEqual(
      [status.phase, ...pods.map(({ step, code }) => `${step}: ${code}`)],
      ['Succeeded', 'control-planes(0): 0', 'workers(0): 6', 'workers(1): 0'],
      JSON.stringify(status.nodes, null, 2),
    );
    const [start, handedOver, last] = pods.map(({ node }) => node);
    assert.equal(start, OTHER);
    assert.notEqual(last, handedOver);
    assert.deepEqual(replaced, WORKERS);
    const [summary] = status.nodes?.['first']?.outputs?.parameters ?? [];
    assert.match(summary?.value ?? '', new RegExp(`${handedOver}`));
    assert.deepEqual([await labelled(), await condition()], [[], 'False Done']);
  }).timeout(25 * MINUTE);

  describe('with the objects of a stack file whose window was closed, and whose guard was off', () => {
    function moveWindow(hours: number) {
      const cron = `0 ${(new Date().getUTCHours() + hours) % 24} * * *`;
      lab.set('rollout.windows', [{ cron, duration: '4h', timeZone: 'UTC' }]);
    }

    function addLinstor(guardEnabled: boolean) {
      lab.set('linstor', { placeCount: 1, guardEnabled });
      lab.set('roles.worker.dataDisk', 10);
      lab.set('talos.extensions.standard', ['siderolabs/drbd', 'siderolabs/qemu-guest-agent']);
    }

    /** Commits the stack file, and starts what the schedule starts. */
    async function scheduled(name: string) {
      await commitProject();
      type Schedule = { spec: { workflowSpec: object } };
      const { spec } = await lab.get<Schedule>('cronworkflow/prox-ops-rollout-window-1', '-n', ARGO);
      const metadata = { name, namespace: ARGO };
      await lab.apply({ apiVersion: 'argoproj.io/v1alpha1', kind: 'Workflow', metadata, spec: spec.workflowSpec });
      await lab.kubectl('wait', '--timeout=10m', COMPLETED, '-n', ARGO, `workflow/${name}`);
      return podsOf(await statusOf(lab, name)).map(({ code }) => code);
    }

    before(async () => {
      const file = join(lab.target.directory.project, 'Pulumi.lab.yaml');
      const built = readFileSync(file, 'utf8');
      moveWindow(12);
      addLinstor(false);
      const config = configIn(readFileSync(file, 'utf8'));
      const objects = triggerManifests(config, config.automation.trigger!) as { kind: string }[];
      writeFileSync(file, built);
      for (const kind of ['WorkflowTemplate', 'CronWorkflow']) await lab.kubectl('delete', '--all', '-n', ARGO, kind);
      await lab.apply(...objects.filter(({ kind }) => kind.includes('Workflow')));
      await lab.kubectl('patch', '-n', ARGO, 'cronworkflow/prox-ops-rollout-window-1', '--type=merge', '-p', SUSPENDED);
    });

    it('applies a merged patch in the window that the same merge has moved', async () => {
      moveWindow(0);
      lab.set(`nodes.${OWN}.patches`, [{ machine: { kubelet: { extraConfig: { maxPods: 77 } } } }]);

      assert.equal((await scheduled('moved')).at(-1), '0');

      assert.equal((await lab.get<V1Node>(`node/${OWN}`)).status?.capacity?.['pods'], '77');
    });

    it('stops at a guard that a merge has switched on', async () => {
      addLinstor(true);

      const { replaced } = await lab.watching(async () => assert.deepEqual(await scheduled('guarded'), ['2']));

      assert.deepEqual(replaced, []);
      const pods = ['-n', ARGO, '-l', 'workflows.argoproj.io/workflow=guarded', '-c', 'main', '--tail=-1'];
      assert.match(await lab.kubectl('logs', ...pods), /LINSTOR/);
    });
  });
});
