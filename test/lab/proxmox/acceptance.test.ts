import assert from 'node:assert/strict';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { trustProxmoxCertificate } from '@prox-ops/operations/clients/proxmox/request';
import { Cluster } from '../../proxmox/cluster';
import { readSettings } from '../../proxmox/settings';
import type { Step } from '../../proxmox/steps';
import { runSteps } from '../../proxmox/suite';
import { Lab, TOKEN } from './harness';

const VARIABLES = {
  PROX_OPS_TEST_ENDPOINT: '127.0.0.1',
  PROX_OPS_TEST_TOKEN: TOKEN,
  PROX_OPS_TEST_IDS: '7000-7009',
  PROX_OPS_TEST_ADDRESS: '192.0.2.20',
  PROX_OPS_TEST_ALLOW: 'ha',
};

describe('the guards of the acceptance suite', () => {
  let lab: Lab;
  beforeEach(async () => void (lab = await Lab.start()));
  afterEach(() => lab.close());

  const ids = (): number[] => lab.cluster.site.vms.all().map(({ vmid }) => vmid);
  const never = (): never => assert.fail('the step has run');

  function create(vmid: number, name: string, options: Record<string, string> = {}): void {
    lab.cluster.byHand.create({
      vmid,
      name,
      host: 'odin',
      running: true,
      options: { scsi0: 'vms-ceph:1', ...options },
    });
  }

  async function results(...steps: Omit<Step, 'title'>[]): Promise<string[]> {
    trustProxmoxCertificate(lab.cluster.site.authority ?? '');
    const api = new ProxmoxClient(`https://${lab.world.inventory.hosts[0]?.address}:8006`, TOKEN);
    const cluster = new Cluster(readSettings(VARIABLES), api, { folder: '', log: '', signal: lab.world.signal });
    const titled = steps.map((step, index) => ({ ...step, title: `${index}` }));
    const rows = await runSteps(cluster, titled, { agrees: () => Promise.resolve(false), tell: () => undefined });
    return rows.map(({ result }) => result);
  }

  it('do not start if a guest or a disk has one of the ids, or a derived one', async () => {
    create(1007001, 'acceptance-work-1-data');
    lab.cluster.site.volumes.allocate({ storage: 'local-lvm', host: 'thor', vmid: 7004, bytes: 2 ** 30 });
    await assert.rejects(results({ run: never }), /local-lvm:vm-7004-disk-0.*the id 1007001/);
    assert.deepEqual(ids(), [1007001]);
  });

  it('delete only its own VMs and images after a failure, and report a guest that has taken an id', async () => {
    const { byHand, site } = lab.cluster;
    const files = ['a', 'b'].map((digit) => `import/talos-v1.13.8-${digit.repeat(12)}.qcow2`);
    const fails = ({ range }: Cluster): never => {
      create(7001, 'acceptance-work-1');
      site.memberships.ha.push({ sid: 'vm:7001', type: 'vm' });
      create(1007001, 'acceptance-work-1-data', { protection: '1' });
      create(7003, 'photos');
      create(7010, 'acceptance-of-another-run');
      range.images.add('a'.repeat(64));
      for (const file of files) byHand.putImage('odin', 'local', file, { schematic: '', version: '' });
      throw new Error('no luck');
    };
    assert.deepEqual(await results({ run: fails }, { run: never }), ['FAILED', 'skipped', 'FAILED']);
    assert.deepEqual([ids(), site.memberships.ha], [[7003, 7010], []]);
    const volumes = [...files.map((file) => `local:${file}`), 'vms-ceph:vm-7003-disk-0'];
    assert.deepEqual(
      volumes.filter((volid) => site.volumes.find(volid, 'odin')),
      volumes.slice(1),
    );
  });

  it('skip what the owner has not allowed, and what Proxmox lacks', async () => {
    const found = await results(
      { run: never, asks: { word: 'drain', question: 'Drain?' } },
      { run: never, lacks: () => 'needs Ceph' },
      { run: () => Promise.resolve(), asks: { word: 'ha', question: 'HA?' } },
    );
    assert.deepEqual(found, ['skipped', 'skipped', 'passed', 'passed']);
  });

  it('hide the variables of another cluster from the commands', () => {
    const others = { PULUMI_BACKEND_URL: 's3://home', PROX_OPS_KUBECONFIG: 'home', PROX_OPS_WEBHOOK: 'home' };
    const kept = { PATH: '/bin', PROX_OPS_CACHE: '/cache' };
    assert.deepEqual(readSettings({ ...VARIABLES, ...others, ...kept }).environment, kept);
  });

  it('refuse a range with too few ids', () => {
    assert.throws(() => readSettings({ ...VARIABLES, PROX_OPS_TEST_IDS: '7000-7008' }), /at least 10 free VM ids/);
  });
});
