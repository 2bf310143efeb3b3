import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { passphraseIn } from '../../../driver/engine/project/passphrase';
import { RealAlertmanager } from '../../support/alertmanager';
import { release, runUntil, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';

const [OLD, NEW] = ['v1.14.6', 'v1.14.7'];
const ROLL = ['roll', '--unattended', '--nodes', 'k8s-work-1', 'k8s-work-2'];

/**
 * Needs a cluster with Talos v1.14.6 and its state in a bucket. Each run has a fresh checkout, and they share only that bucket.
 * Leaves a release that only k8s-work-1 has.
 */
export function testBadRelease(engine: EngineLab): void {
  let alertmanager: RealAlertmanager;
  let ntfy: Server;
  let messages: { title: string; message: string }[];
  let committed: string;

  describe('of a bad release', () => {
    before(async () => {
      alertmanager = await RealAlertmanager.prepare();
      await alertmanager.start();
      setKey(engine, 'rollout.silences', { url: alertmanager.url });
      await release(engine, NEW);
      const windows = [{ cron: '@hourly', duration: '3h', timeZone: 'Europe/Berlin' }];
      const settings = { windows, nodeReadyTimeout: 40, healthTimeout: 30, healthCheckTimeout: 10, maxRemediations: 0 };
      for (const [key, value] of Object.entries(settings)) setKey(engine, `rollout.${key}`, value);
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

      await alertmanager?.stop();
    });

    function checkOut(): void {
      writeFileSync(engine.stackFile, committed);
      for (const folder of ['runs', 'snapshots'])
        rmSync(join(engine.project, '.prox-ops', folder), { recursive: true, force: true });
      messages = [];
    }

    it('rolls it back, with silences, an archive next to the state, and the reason in ntfy', async () => {
      checkOut();
      engine.lab.faults.set('never-ready', 'k8s-work-1');
      const { finished } = await runUntil(engine, { type: 'rollback.started' }, ...ROLL);
      engine.lab.faults.clear('never-ready', 'k8s-work-1');
      const alerts = { First: { node: 'k8s-work-1' }, Second: { node: 'k8s-work-2' } };
      assert.deepEqual(await alertmanager.silenced(alerts), ['First']);
      const { code, output } = await finished;
      assert.equal(code, 3, output);
      const message = messages.at(-1)?.message ?? '';

      assert.match(message, /\nk8s-work-1: rolled back, .*\nk8s-work-2: not started\n.*Ready/);

      const [, address = assert.fail(output)] = /(s3:[^\s"]+\.age[^\s"]*)/.exec(output) ?? [];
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
        assert.match(output, /prox-ops rollback k8s-work-1 --clear/);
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
      assert.equal(output.match(/Alertmanager: /g)?.length, 1, output);
      assert.match(messages.at(-1)?.title ?? '', /^lab: .*v1\.14\.7/);
      await assertInvariants(engine);
    });

    it('has the duration of that node for the next plan, which shows the window', async () => {
      checkOut();
      const { output } = await engine.proxOps('plan', '--nodes', 'k8s-work-2');
      assert.match(output, /median of 1 /);
      assert.match(output, /window is open/);
    });
  });
}
