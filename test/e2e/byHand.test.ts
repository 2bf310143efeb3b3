import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { LabHistory } from '../support/labHistory';
import { testShownPlan } from './cases/shownPlan';

/** Each test continues with the cluster of the previous one. */
describe('a cluster whose owner also works in Proxmox', function () {
  this.timeout(20 * 60_000);
  let site: LabHistory;
  let worker: string;

  before(async () => {
    site = await LabHistory.start('current', 237);
    worker = Object.keys(await site.nodes()).find((name) => name.endsWith('work-2')) ?? assert.fail('no worker');
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  /** Migrates the worker to the host of the other one, or back. @returns its new host. */
  async function migrate(to?: string): Promise<string> {
    const host = to ?? (await site.nodes())[worker.replace(/2$/, '1')]!.host;
    await site.byHand(worker, { what: 'migrate', host });
    return host;
  }

  it('drains and resumes a host to which a VM was migrated, and reboots that VM after the next migration', async () => {
    const { host: home } = (await site.nodes())[worker]!;
    const host = await migrate();
    assert.notEqual(host, home);
    await site.cluster.succeeds('host', 'drain', host, '--yes');
    assert.equal((await site.nodes())[worker]?.runs, false);
    await site.cluster.succeeds('host', 'resume', host);

    const { boot } = (await site.nodes())[worker]!;
    await site.cluster.succeeds('reboot', worker, '--yes');
    assert.notEqual((await site.nodes())[worker]?.boot, boot);
    await migrate(home);
    assert.deepEqual((await site.status()).differences, []);
  });

  testShownPlan(() => site);

  it('replaces a node with a new API token, after the old one was removed', async () => {
    const { engine } = site.cluster;
    const { byHand } = engine.lab.parts.proxmox;
    const before = site.cluster.vm(worker).generation;
    const token = byHand.makeToken('root@pam!second');
    const [, file = ''] = /put it into\s+(\S+)/.exec(await site.cluster.succeeds('secrets')) ?? [];
    writeFileSync(resolve(engine.project, file), token);
    byHand.removeToken('prox-ops@pve!lab');
    await site.cluster.succeeds('roll', '--yes', '--replace', worker);
    assert.notEqual(site.cluster.vm(worker).generation, before);
  });
});
