import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { V1Namespace, V1NodeList, V1Pod, V1PodList } from '@kubernetes/client-node';
import { clientOf } from '../../../lab/cli/context';
import { ensureTools } from '../../../tools/index';
import { AUTOMATION } from '../../components/support/automation';
import { eventually, MINUTE, RealLab } from '../harness';
import { ARGO, DEFINITIONS, RUNNERS, runners, SECRET, workflowStep } from './controllers';
import { addDriverImages, addIdleController, CHECKOUT, PROXMOX_CA } from './images';

const WORKERS = ['lab-work-1', 'lab-work-2'];
/** The first in the plan, so the run has to change the order. */
const [OWN, OTHER] = WORKERS as [string, string];
const LABEL = 'prox-ops.io/awaits-turn';

/** Each test continues with the cluster of the one before it. */
describe('a rollout from inside a cluster of real Talos nodes', function () {
  this.timeout(15 * MINUTE);
  this.bail(true);
  const keys = { AWS_ACCESS_KEY_ID: 'lab', AWS_SECRET_ACCESS_KEY: randomUUID() };
  let lab: RealLab;
  let bucket: ChildProcess | undefined;
  let backend: string;

  async function startBucket() {
    const { versitygw } = await ensureTools(['versitygw']);
    const network = `--net=/proc/${clientOf(lab.target).record.pid}/ns/net`;
    const script = [join(__dirname, 'bucket.ts'), versitygw, join(lab.target.directory.path, 's3')];
    const child = spawn('nsenter', [network, process.execPath, '--no-warnings', '--require', 'tsx/cjs', ...script], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    bucket = child;
    backend = String((await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]))[0]).trim();
    assert.match(backend, /^s3:/);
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
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await lab.apply(...DEFINITIONS, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: ARGO, labels } });
    const { configUrl, image } = AUTOMATION.runners!;
    const trigger = { image: AUTOMATION.trigger!.image, repository: AUTOMATION.trigger!.repository, stack: 'lab' };
    lab.set('automation', { runners: { configUrl, image, ports: [9000] }, trigger });
    await proxOps('up', '--yes');
    await lab.apply(secretIn(RUNNERS), secretIn(ARGO));
  }

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    Object.assign(process.env, keys);
    lab = await RealLab.start('test-in-cluster', 1, 2);
    await Promise.all([startBucket(), addIdleController(lab)]);
    await proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await addAutomation();
    // A change that replaces only the workers: a pod may not replace the only control plane.
    for (const worker of WORKERS) lab.set(`nodes.${worker}.hardware.cores`, 1);
    lab.set('rollout.strategy', 'replace');
    await addDriverImages(lab);
  });

  after(async () => {
    bucket?.stdin?.end();
    await lab?.close();
    for (const name of Object.keys(keys)) delete process.env[name];
  });

  const isReady = ({ metadata, status }: V1Pod) =>
    !metadata?.deletionTimestamp && status?.containerStatuses?.[0]?.ready;

  async function runnersOn(node: string) {
    const { items } = await lab.get<V1PodList>('pods', '-n', RUNNERS, '-l', 'app.kubernetes.io/component=runner');
    return items.filter((pod) => isReady(pod) && pod.spec?.nodeName === node).map(({ metadata }) => metadata!.name!);
  }

  const job = (runner: string, ...command: string[]) =>
    lab.command('run', 'kubectl', 'exec', '-n', RUNNERS, runner, '-c', 'runner', '--', ...command);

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

  it('continues on the new worker, in the pod of Argo with its service account', async () => {
    const stepPod = async () => (await lab.get<V1PodList>('pods', '-n', ARGO)).items[0];

    const { replaced } = await lab.watching(async () => {
      await lab.apply(await workflowStep(lab, 'workers'));
      await eventually(async () => assert.match((await stepPod())?.status?.phase ?? '', /Succeeded|Failed/), 300);
    });

    const pod = await stepPod();
    const log = await lab.kubectl('logs', '-n', ARGO, 'job/workers', '-c', 'main');
    assert.deepEqual([pod?.status?.phase, pod?.spec?.nodeName, replaced], ['Succeeded', OTHER, [OWN]], log);
    assert.deepEqual([await labelled(), await condition()], [[], 'False Done']);
  });
});
