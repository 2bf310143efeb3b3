import assert from 'node:assert/strict';
import { RELEASES } from '../compat/releases';
import { edited, StackView } from '../simulation/histories/edits';
import { LabHistory } from '../support/labHistory';

/** Each test continues with the cluster of the previous one. Its disks start on Ceph. */
describe('a cluster whose owner moves and restores disks in Proxmox', function () {
  this.timeout(20 * 60_000);
  let site: LabHistory;
  let [controlPlane, worker] = ['', ''];

  before(async () => {
    site = await LabHistory.start('earlier', 239, 1, RELEASES['0.6.0']);
    const names = Object.keys(await site.nodes());
    controlPlane = names.find((name) => name.endsWith('ctrl-1')) ?? assert.fail('no control plane');
    worker = names.find((name) => name.endsWith('work-2')) ?? assert.fail('no worker');
    assert.deepEqual(site.violations(), []);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  const proxmox = () => site.cluster.engine.lab.parts.proxmox;
  const vmOf = (node: string) => {
    const vm = site.cluster.engine.lab.status().vms.find(({ name }) => name === node);
    return { ...(vm ?? assert.fail(`${node} has no VM`)), generation: vm && proxmox().hardware(vm.vmid)?.generation };
  };
  const idOf = (node: string): number => vmOf(node).vmid;
  const volumeOf = (node: string, slot: string): string =>
    String(proxmox().site.vms.find(idOf(node))?.config[slot]).replace(/,.*/, '');
  const qm = (line: string): Promise<void> => proxmox().console.run(['qm', ...line.split(' ')]);

  async function succeeds(...args: string[]): Promise<void> {
    const { exitCode, output } = await site.run(args);
    assert.equal(exitCode, 0, `${args.join(' ')}\n${output}`);
  }

  /** Follows the first advice of `status`, until it has none. @returns the actions that it has named. */
  async function followAdvice(): Promise<string[]> {
    const actions: string[] = [];
    for (;;) {
      const [first] = (await site.status()).differences;
      if (!first) return actions;
      assert.ok(first.ways && actions.push(first.action ?? first.text) <= 4, JSON.stringify([actions, first]));
      const { text, edits = [], first: before = [], command, host } = first.ways.keep ?? first.ways.undo;
      site.text = edited(site.text, edits);
      for (const words of [...before, command ?? assert.fail(text)])
        if (words[0] !== 'prox-ops') await proxmox().console.run(words, host);
        else await succeeds(...words.slice(1));
    }
  }

  async function assertNothingPlanned(): Promise<void> {
    const { nodes, blockers } = (await site.plan()) ?? assert.fail('no plan');
    assert.deepEqual([nodes, blockers], [[], []]);
  }

  async function replace(node: string): Promise<void> {
    const { generation } = vmOf(node);
    await succeeds('roll', '--replace', node);
    assert.notEqual(vmOf(node).generation, generation);
    assert.deepEqual((await site.status()).differences, []);
  }

  it('gets back the worker that release 0.6.0 has deleted after its advice for a moved data disk', async () => {
    const other = worker.replace(/2$/, '1');
    const { vmid, host } = vmOf(other);
    const holder = proxmox().site.vms.find(1_000_000 + vmid) ?? assert.fail('no holder');
    const { name, tags } = holder.config;
    await qm(`disk move ${vmid} scsi1 local-lvm`);
    for (const line of [`set ${holder.vmid} --protection 0`, `destroy ${holder.vmid}`]) await qm(line);
    await proxmox().console.run(
      `qm create ${holder.vmid} --name ${name} --tags ${tags} --protection 1`.split(' '),
      host,
    );
    site.cluster.install('earlier');
    const { output } = await site.cluster.proxOps('roll', '--yes', '--replace', other);
    assert.match(output, /creating \S+work-1-vm/);
    site.cluster.install('current');
    await succeeds('roll');
    assert.equal(volumeOf(other, 'scsi1'), `local-lvm:vm-${holder.vmid}-disk-0`);
    assert.deepEqual((await site.status()).differences, []);
  });

  it('keeps the moved system disk of the only control plane, and restarts nothing', async () => {
    const { boot, host } = (await site.nodes())[controlPlane]!;
    const hosts = new StackView(site.text).hosts;
    site.text = edited(site.text, [
      { key: `proxmox.hosts.${hosts.indexOf(host)}.storages`, value: ['vms-ceph', 'local'] },
    ]);
    await qm(`disk move ${idOf(controlPlane)} scsi0 local-lvm`);
    assert.deepEqual(await followAdvice(), ['unused-disk', 'move-system-disk']);
    assert.equal((await site.nodes())[controlPlane]?.boot, boot);
    await site.refresh();
    await assertNothingPlanned();
  });

  it('gives that node a new VM on that storage', async () => {
    await replace(controlPlane);
    assert.match(volumeOf(controlPlane, 'scsi0'), /^local-lvm:/);
    assert.match(volumeOf(controlPlane, 'ide2'), /^local-lvm:/);
  });

  it('protects a moved data disk again, keeps its original, and keeps the VM', async () => {
    const { generation } = vmOf(worker);
    await qm(`disk move ${idOf(worker)} scsi1 local-lvm`);
    assert.deepEqual(await followAdvice(), ['move-data-disk']);
    assert.equal(vmOf(worker).generation, generation);
    assert.equal(volumeOf(worker, 'scsi1'), `local-lvm:vm-${1_000_000 + idOf(worker)}-disk-0`);
    assert.match(volumeOf(`${worker}-old-disks`, 'unused0'), /^vms-ceph:/);
    await assertNothingPlanned();
  });

  it('gives its next VM that disk', async () => {
    await replace(worker);
    assert.match(volumeOf(worker, 'scsi1'), /^local-lvm:/);
  });

  it('deletes no VM in a direct update while the state has its data disk on the old storage', async () => {
    const { generation } = vmOf(worker);
    await qm(`disk move ${idOf(worker)} scsi1 vms-ceph --delete`);
    const before = site.text;
    site.text = edited(before, [{ key: `nodes.${worker}.hardware.cores`, value: 1 }]);
    const { code, output } = await site.cluster.pulumi('up', '--yes', '--skip-preview');
    assert.notEqual(code, 0);
    assert.match(output, /would get local-lvm:\S+ but Proxmox has its data disk as vms-ceph:/);
    assert.deepEqual([vmOf(worker).generation, vmOf(worker).running], [generation, true]);
    site.text = before;
  });

  it('replaces a node whose data disk was moved, and has no holder yet', async () => {
    await replace(worker);
    assert.equal(volumeOf(worker, 'scsi1'), `vms-ceph:vm-${1_000_000 + idOf(worker)}-disk-0`);
  });

  it('takes over the data disk of a VM that was restored over itself, and keeps the disk from before', async () => {
    const { byHand } = proxmox();
    const { vmid, host } = vmOf(worker);
    const backup = byHand.backup(vmid);
    byHand.stop(vmid);
    byHand.restore(backup, { vmid, host, force: true });
    // Without a task of the restore, the VM only counts as stopped.
    assert.deepEqual(await followAdvice(), ['restore-data-disk', 'stop', 'unused-disk']);
    await site.cluster.succeeds('health', '--wait');
  });

  it('keeps a moved data disk when its node is removed', async () => {
    const holder = 1_000_000 + idOf(worker);
    await qm(`disk move ${idOf(worker)} scsi1 local-lvm --delete`);
    site.text = edited(site.text, [{ key: `nodes.${worker}`, value: undefined }]);
    await succeeds('roll');
    const { host, config } = proxmox().site.vms.find(holder) ?? assert.fail('no holder');
    assert.equal(proxmox().site.volumes.get(String(config['unused0']), host).content.state['photos'], worker);
  });
});
