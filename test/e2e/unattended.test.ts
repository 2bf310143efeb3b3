import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { passphraseIn } from '../../driver/engine/passphrase';
import { freePorts } from '../../lab/kubernetes/ports';
import { S3_REGION, S3Server } from '../../lab/s3/server';
import { ensureTools } from '../../tools/index';
import { RealAlertmanager } from '../support/alertmanager';
import { editStack, release, talosVersions, waitForOutput } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const [OLD, NEW] = ['v1.11.3', 'v1.12.4'];
const ROLL = ['roll', '--unattended', '--nodes', 'k8s-work-1', 'k8s-work-2'];

/** Each run has a fresh checkout. They share only the bucket with the state. */
describe('unattended rollouts', function () {
  this.timeout(900_000);
  let engine: EngineLab;
  let s3: S3Server;
  let alertmanager: RealAlertmanager;
  let ntfy: Server;
  let messages: { title: string; message: string }[];
  let committed: string;

  before(async () => {
    alertmanager = await RealAlertmanager.prepare();
    await alertmanager.start();
    const timeouts = { nodeReadyTimeout: 40, healthTimeout: 30, healthCheckTimeout: 10 };
    const rollout = { ...timeouts, healthPasses: 1, maxRemediations: 0, silences: { url: alertmanager.url } };
    engine = await EngineLab.start({ base: 187, nodes: NODES, rollout });
    await startBucket();
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    await release(engine, NEW);
    const windows = [{ cron: '@hourly', duration: '3h', timeZone: 'Europe/Berlin' }];
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:rollout', 'windows'], windows));
    committed = readFileSync(engine.stackFile, 'utf8');
    ntfy = createServer((request, response) => {
      void json(request).then((body) => {
        messages.push(body as (typeof messages)[number]);
        response.end();
      });
    }).listen(0, '127.0.0.1');
    await once(ntfy, 'listening');
    engine.environment.PROX_OPS_NTFY_TOPIC = `http://127.0.0.1:${(ntfy.address() as AddressInfo).port}/topic`;
  });

  after(async () => {
    ntfy?.close();
    await s3?.stop();
    await engine?.close();
    await alertmanager?.stop();
  });

  async function startBucket(): Promise<void> {
    const host = '127.0.0.1';
    const credentials = { accessKeyId: 'lab', secretAccessKey: 'only-for-the-lab' };
    const [[port = 0], { versitygw: binary }] = await Promise.all([freePorts(host, 1), ensureTools(['versitygw'])]);
    s3 = new S3Server({ binary, directory: join(dirname(engine.project), 's3'), host, port, credentials });
    await s3.start();
    const client = new S3Client({ endpoint: s3.endpoint, region: S3_REGION, forcePathStyle: true, credentials });
    await client.send(new CreateBucketCommand({ Bucket: 'states' }));
    client.destroy();
    Object.assign(engine.environment, {
      PULUMI_BACKEND_URL: s3.backendUrl('states/home'),
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    });
  }

  function checkOut(): void {
    writeFileSync(engine.stackFile, committed);
    for (const folder of ['runs', 'snapshots'])
      rmSync(join(engine.project, '.prox-ops', folder), { recursive: true, force: true });
    messages = [];
  }

  it('rolls a bad release back, with silences, an archive next to the state, and the reason in ntfy', async () => {
    checkOut();
    engine.lab.faults.set('never-ready', 'k8s-work-1');
    const driver = engine.begin(...ROLL, '--json');
    const finished = engine.finished(driver);
    await waitForOutput(driver, /"type":"rollback\.started"/);
    engine.lab.faults.clear('never-ready', 'k8s-work-1');
    const alerts = { First: { node: 'k8s-work-1' }, Second: { node: 'k8s-work-2' } };
    assert.deepEqual(await alertmanager.silenced(alerts), ['First']);
    const { code, output } = await finished;
    assert.equal(code, 3, output);
    const message = messages.at(-1)?.message ?? '';
    assert.match(message, /^The change of k8s-work-1 failed and was rolled back\. /);
    assert.match(message, /\nk8s-work-1: rolled back, .*\nk8s-work-2: not started\n.*Ready/);

    const [, address = assert.fail(output)] = /Backup saved and verified: (s3:\S+)/.exec(output) ?? [];
    const file = join(dirname(engine.project), 'passphrase');
    writeFileSync(file, (await passphraseIn(engine.lab.processEnvironment(), engine.project)) ?? '');
    const check = await engine.proxOps('restore', address, '--check', '--passphrase-file', file);
    assert.equal(check.code, 0, check.output);
  });

  it('tries it on no other node, and reports that once', async () => {
    for (const expected of [1, 0]) {
      checkOut();
      const { code, output } = await engine.proxOps(...ROLL);
      assert.equal(code, 2, output);
      assert.match(output, /to try it again: .*prox-ops rollback k8s-work-1 --clear/);
      assert.equal(messages.length, expected);
    }
    assert.deepEqual(new Set(Object.values(talosVersions(engine))), new Set([OLD]));
  });

  it('tries it again on request, also while Alertmanager is down', async () => {
    assert.equal((await engine.proxOps('rollback', 'k8s-work-1', '--clear')).code, 0);
    await alertmanager.stop();
    checkOut();
    const { code, output } = await engine.proxOps(...ROLL, '--max-nodes', '1');
    assert.equal(code, 0, output);
    assert.equal(output.match(/Alertmanager: the silences were not updated/g)?.length, 1, output);
    assert.match(messages.at(-1)?.title ?? '', /^lab: 1 node now runs Talos v1\.12\.4/);
    await assertInvariants(engine);
  });

  it('has the duration of that node for the next plan, which shows the window', async () => {
    checkOut();
    const { output } = await engine.proxOps('plan', '--nodes', 'k8s-work-2');
    assert.match(output, /median of 1 worker replacement/);
    assert.match(output, /A maintenance window is open: /);
  });
});
