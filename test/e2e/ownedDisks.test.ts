import assert from 'node:assert/strict';
import type { WorldEvent } from '../../lab/world/events';
import { edited, StackView } from '../simulation/histories/edits';
import { killAtEvent } from '../support/engine-cluster';
import { LabHistory } from '../support/labHistory';

/**
 * Each test continues with the cluster of the previous one. Run it with PROX_OPS_TEST_PLUGINS=installed, too: what a killed
 * update leaves in the state depends on the plugin.
 */
describe('the replacement of a VM that owns its data disk', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let site: LabHistory;
  let worker = '';

  before(async () => {
    site = await LabHistory.start('current', 241);
    worker = Object.keys(await site.nodes()).find((name) => name.endsWith('work-2')) ?? assert.fail('no worker');
    // This marks the data disks, and each later call checks the marks.
    assert.deepEqual(site.violations(), []);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  const lab = () => site.cluster.engine.lab;

  function workerVm() {
    const { proxmox } = lab().parts;
    const { vmid, host } =
      lab()
        .status()
        .vms.find(({ name }) => name === worker) ?? assert.fail('no VM');
    const volume = String(proxmox.site.vms.find(vmid)?.config['scsi1']).replace(/,.*/, '');
    return { vmid, host, volume, generation: proxmox.hardware(vmid)?.generation };
  }

  /** Proxmox names the moved disk after the VM that uses it. @returns the other storage. */
  async function giveDiskToVm(): Promise<string> {
    const { vmid, volume } = workerVm();
    const storage = volume.startsWith('vms-ceph:') ? 'local-lvm' : 'vms-ceph';
    await lab().parts.proxmox.console.run(['qm', 'disk', 'move', String(vmid), 'scsi1', storage, '--delete']);
    assert.match(workerVm().volume, new RegExp(`^${storage}:vm-${vmid}-`));
    return storage;
  }

  async function succeeds(...args: string[]): Promise<void> {
    const { exitCode, output } = await site.run(args);
    assert.equal(exitCode, 0, `${args.join(' ')}\n${output}`);
  }

  async function assertReplaced(before: ReturnType<typeof workerVm>, storage: string): Promise<void> {
    const { generation, volume } = workerVm();
    assert.notEqual(generation, before.generation);
    assert.match(volume, new RegExp(`^${storage}:vm-${1_000_000 + before.vmid}-`));
    const { nodes, blockers } = (await site.plan()) ?? assert.fail('no plan');
    assert.deepEqual([nodes, blockers, (await site.status()).differences], [[], [], []]);
  }

  const CUTS: Record<string, (event: WorldEvent) => boolean> = {
    'after the shutdown, while the VM still has the disk': (event) =>
      event.type === 'vm.stopped' && event.name === worker,
    'after the holder has got the disk': (event) => event.type === 'proxmox.task' && event.task === 'qmmove',
    'after the deletion of the VM': (event) => event.type === 'vm.deleted' && event.name === worker,
    'at the start of the next VM': (event) => event.type === 'vm.started' && event.name === worker,
  };

  for (const [when, isCut] of Object.entries(CUTS))
    it(`keeps the data if it is killed ${when}`, async () => {
      const storage = await giveDiskToVm();
      const before = workerVm();
      const run = site.cluster.begin('roll', '--yes', '--replace', worker);
      await killAtEvent(site.cluster.engine, run, isCut);
      await succeeds('roll');
      await assertReplaced(before, storage);
    });

  it('is not needed after a migration that the stack file keeps, and hands the disk over on the new host', async () => {
    const storage = await giveDiskToVm();
    const before = workerVm();
    const host = new StackView(site.text).hosts.find((one) => one !== before.host) ?? assert.fail('no other host');
    await site.byHand(worker, { what: 'migrate', host });
    site.text = edited(site.text, [{ key: `nodes.${worker}.host`, value: host }]);
    const planned = (await site.plan())?.nodes;
    // The holder can get the disk only while the VM is off.
    assert.deepEqual(
      planned?.map(({ action }) => action),
      ['restart'],
    );
    await succeeds('roll', '--replace', worker);
    assert.equal(workerVm().host, host);
    await assertReplaced(before, storage);
  });
});
