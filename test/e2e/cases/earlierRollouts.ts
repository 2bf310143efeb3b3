import assert from 'node:assert/strict';
import { setKey, withEdits } from '../../support/engine-cluster';
import type { LabHistory } from '../../support/labHistory';
import { outcomesOf, phaseOf, untilEvent } from '../../support/run-events';

const [RETURNED, DELETED] = ['lab-work-1', 'lab-work-2'];

/**
 * Needs a cluster that release 0.6.0 has built on Ceph, and that no later release has changed. Leaves the data disk of lab-work-2
 * moved to Ceph, and without a holder.
 */
export function testEarlierRollouts(history: () => LabHistory): void {
  let site: LabHistory;
  let generation: number;

  const proxmox = () => site.cluster.engine.lab.parts.proxmox;
  const vmOf = (node: string) =>
    site.cluster.engine.lab.status().vms.find(({ name }) => name === node) ?? assert.fail(`${node} has no VM`);
  const qm = (line: string, host?: string) => proxmox().console.run(['qm', ...line.split(' ')], host);

  async function returnToService(): Promise<void> {
    const { cluster } = site;
    const run = cluster.begin('roll', '--yes', '--json', '--replace', RETURNED);
    const ended = cluster.engine.finished(run);
    await untilEvent(run, phaseOf(RETURNED, 'drain'));
    run.kill('SIGINT');
    assert.deepEqual(outcomesOf(await ended), { [RETURNED]: 'restored' });
  }

  /** Follows the advice of that release for a moved data disk. */
  async function loseWorker(): Promise<void> {
    const { vmid, host } = vmOf(DELETED);
    const holder = proxmox().site.vms.find(1_000_000 + vmid) ?? assert.fail('no holder');
    const { name, tags } = holder.config;
    await qm(`disk move ${vmid} scsi1 local-lvm`);
    for (const line of [`set ${holder.vmid} --protection 0`, `destroy ${holder.vmid}`]) await qm(line);
    await qm(`create ${holder.vmid} --name ${name} --tags ${tags} --protection 1`, host);
    const { output } = await site.cluster.proxOps('roll', '--yes', '--replace', DELETED);
    assert.match(output, /creating \S+work-2-vm/);
  }

  before(async () => {
    site = history();
    assert.deepEqual(site.violations(), []);
    ({ generation } = site.cluster.vm(RETURNED));
    site.cluster.install('earlier');
    await returnToService();
    await loseWorker();
    site.cluster.install('current');
    const { resources } = JSON.parse((await site.cluster.pulumi('stack', 'export')).stdout).deployment;
    const configuration = resources.find(({ urn }: { urn: string }) => urn.endsWith(`::${RETURNED}-config`));
    assert.deepEqual(configuration.ignoreChanges, ['*']);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));

  it('gets back the worker that it has deleted, and a new VM that joins for the one that it has returned', async () => {
    const { exitCode, begun, output } = await site.run(['roll', '--replace', RETURNED, DELETED]);
    assert.deepEqual([exitCode, begun], [0, [DELETED, RETURNED]], output);
    const { vmid } = vmOf(DELETED);
    const [volume] = String(proxmox().site.vms.find(vmid)?.config['scsi1']).split(',');
    assert.equal(volume, `local-lvm:vm-${1_000_000 + vmid}-disk-0`);
    assert.notEqual(site.cluster.vm(RETURNED).generation, generation);
    assert.deepEqual((await site.status()).differences, []);
  });

  it('deletes no VM in a direct update while the state has its data disk on the old storage', async () => {
    const { cluster } = site;
    const before = cluster.vm(DELETED).generation;
    await qm(`disk move ${vmOf(DELETED).vmid} scsi1 vms-ceph --delete`);
    const { code, output } = await withEdits(cluster.engine, () => {
      setKey(cluster.engine, `nodes.${DELETED}.hardware.cores`, 1);
      return cluster.pulumi('up', '--yes', '--skip-preview');
    });
    assert.notEqual(code, 0);
    assert.match(output, /would get local-lvm:\S+ but Proxmox has its data disk as vms-ceph:/);
    assert.deepEqual([cluster.vm(DELETED).generation, vmOf(DELETED).running], [before, true]);
  });
}
