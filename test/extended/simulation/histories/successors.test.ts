import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { planWith } from '../../../simulation/flags';

describe('a minor release of Talos, if a new VM would be worse', () => {
  let site: ProxmoxHistory;

  beforeEach(async () => {
    site = await ProxmoxHistory.start({ system: 'ceph', data: 'local-lvm' });
  });

  const machine = (name: string) => site.site.world.machines.of(name) ?? assert.fail();
  const release = () => site.run(['release', 'v1.13.1', '--kubernetes', 'v1.34.1']);
  const replaced = async () =>
    (await site.plan())?.nodes.filter(({ action }) => action === 'replace').map(({ name }) => name);

  async function succeeds(...args: string[]): Promise<void> {
    const { exitCode, output } = await site.run(args);
    assert.equal(exitCode, 0, output);
  }

  it('is installed and rolled back in place on a VM with a USB stick, while the other nodes get new VMs', async () => {
    const { vmId, generation, release: before } = machine('w2');
    await site.shell(['qm', 'set', String(vmId), '--usb0', 'host=10c4:ea60']);
    await release();
    assert.deepEqual((await replaced())?.sort(), ['c1', 'c2', 'c3', 'w1', 'w3']);
    const kept = () => [machine('w2').generation, site.proxmox.site.vms.find(vmId)?.config['usb0']];

    await succeeds('roll');
    assert.deepEqual([machine('w2').release.talos, ...kept()], ['v1.13.1', generation, 'host=10c4:ea60']);
    await succeeds('rollback', 'w2');
    assert.deepEqual([machine('w2').release.talos, ...kept()], [before.talos, generation, 'host=10c4:ea60']);
    assert.deepEqual(site.violations(), []);
  });

  it('replaces that VM once its owner has accepted the loss', async () => {
    await site.shell(['qm', 'set', String(machine('w2').vmId), '--usb0', 'host=10c4:ea60']);
    site.text = edited(site.text, [{ key: 'rollout.acceptMissing', value: ['w2:usb0'] }]);
    await release();
    assert.ok((await replaced())?.includes('w2'));
  });

  it('replaces no node in KubeSpan, and a requested replacement names KubeSpan', async () => {
    const value = [{ machine: { network: { kubespan: { enabled: true } } } }];
    site.text = edited(site.text, [{ key: 'talos.patches.cluster', value }]);
    await release();
    assert.deepEqual(await replaced(), []);
    site.text = edited(site.text, [{ key: 'rollout.strategy', value: 'replace' }]);
    const warned = (await site.plan())?.warnings.filter(({ code }) => code === 'kubespan-stale-entry');
    assert.equal(warned?.length, 6);
  });
});

describe('what would be lost with a VM', () => {
  let day: BadDay;

  beforeEach(async () => void (day = await BadDay.start()));

  const MINOR = 'release v1.13.1 --kubernetes v1.34.1';
  const vm = (vmId: number) => day.site.proxmox.site.vms.find(vmId);
  const machine = (name: string) => day.site.site.world.machines.of(name) ?? assert.fail();
  const snapshot = (vmId: number) => day.site.shell(['qm', 'snapshot', String(vmId), 'before-upgrade']);
  const upgraded = async () =>
    (await day.site.plan())?.nodes.filter(({ action }) => action === 'upgrade').map(({ name }) => name);

  const reasonOf = (node: string) =>
    day.site.read('plan', async ({ stack }) => {
      const { nodes } = (await planWith(stack)).plan;
      return nodes.find(({ name }) => name === node)?.choice ?? '';
    });

  async function succeeds(line: string): Promise<void> {
    const { exitCode, printed } = await day.run(line);
    assert.equal(exitCode, 0, printed);
  }

  async function blockedBy(line: string): Promise<unknown> {
    const { exitCode, blockers, printed } = await day.run(line);
    assert.equal(exitCode, 2, printed);
    return blockers?.map(({ code, lost }) => [code, lost?.map((name) => name.replace(/@\w{8}$/, '@ID'))]);
  }

  it('keeps the VMs with a snapshot through an upgrade and a rollback, and the plan says why', async () => {
    for (const vmId of [102, 112]) await snapshot(vmId);
    await day.run(MINOR);
    assert.deepEqual(await upgraded(), ['c2', 'w2']);
    assert.match(await reasonOf('c2'), /in place, because a new VM would lose the Proxmox snapshot before-upgrade$/);
    await succeeds('roll');
    await succeeds('rollback w2');
    assert.deepEqual([machine('c2').release.talos, machine('w2').release.talos], ['v1.13.1', 'v1.12.4']);
    assert.deepEqual([vm(102)?.snapshots?.length, vm(112)?.snapshots?.length, day.site.violations()], [1, 1, []]);
  });

  it('keeps those VMs if Kubernetes gets a minor release, too', async () => {
    for (const vmId of [102, 112]) await snapshot(vmId);
    await day.run('release v1.13.1 --kubernetes v1.35.0');
    await succeeds('roll');
    assert.deepEqual([vm(102)?.snapshots?.length, vm(112)?.snapshots?.length, day.site.violations()], [1, 1, []]);
    assert.deepEqual((await day.site.plan())?.nodes, []);
  });

  it('keeps a VM with an unused disk, and one with a disk that the stack file does not have', async () => {
    for (const vmId of ['101', '103']) await day.site.shell(['qm', 'set', vmId, '--scsi5', 'local-lvm:1']);
    await day.site.shell(['qm', 'set', '101', '--delete', 'scsi5']);
    await day.run(MINOR);
    assert.deepEqual([await upgraded(), (await day.site.plan())?.blockers], [['c1', 'c3'], []]);
  });

  it("keeps the VMs with a DaemonSet's directory, and blocks a change that only a new VM can make", async () => {
    const { api, workloads } = day.site.site.world;
    const put = api.put.bind(api);
    const volumes = [{ name: 'data', hostPath: { path: '/var/lib/objects' } }];
    const containers = [{ name: 'main', volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
    api.put = (path, object) =>
      put(
        path,
        path.includes('/pods/objects-') ? { ...object, spec: { ...object.spec, volumes, containers } } : object,
      );
    workloads.add({ kind: 'DaemonSet', namespace: 'default', name: 'objects' });
    await day.site.inProxmox(() => undefined);
    await day.run(MINOR);
    assert.match(await reasonOf('w2'), /a new VM would lose the data in default:\/var\/lib\/objects$/);
    day.edit({ 'nodes.w2.hardware.disk': 10 });
    assert.deepEqual(await blockedBy('roll'), [['last-copy', ['default:/var/lib/objects@ID']]]);
  });

  it('keeps a VM whose snapshots cannot be read', async () => {
    await day.run(MINOR);
    day.site.site.world.trouble = ({ request }) => (request.includes('/102/snapshot') ? { answer: 'refused' } : {});
    assert.deepEqual(await upgraded(), ['c2']);
  });

  it('finishes an interrupted upgrade in place, although the snapshot was removed meanwhile', async () => {
    await snapshot(102);
    await day.run(MINOR);
    const { site } = day.site;
    const { generation } = machine('c2');
    site.world.trouble = ({ process }) => {
      if (machine('c2').release.talos === 'v1.13.1') site.kill(process, 'both');
      return {};
    };
    assert.equal((await day.run('roll --nodes c2')).exitCode, 'killed');
    site.world.trouble = () => ({});
    await day.site.shell(['qm', 'delsnapshot', '102', 'before-upgrade']);
    await succeeds('roll --nodes c2');
    assert.equal(machine('c2').generation, generation);
  });

  it('blocks a requested replacement until the stack file names the snapshot', async () => {
    await snapshot(102);
    assert.deepEqual(await blockedBy('roll --replace c2'), [['vm-snapshot-lost', ['vmSnapshot:c2/before-upgrade@ID']]]);
    day.edit({ 'rollout.expendableVolumes': ['vmSnapshot:c2/*'] });
    await succeeds('roll --replace c2');
    assert.equal(vm(102)?.snapshots?.length ?? 0, 0);
  });

  it('blocks the removal of a node with a snapshot, and offers no name if a disk must outlive that VM', async () => {
    await day.site.shell(['qm', 'set', '103', '--scsi5', 'local-lvm:1']);
    for (const vmId of [102, 103]) await snapshot(vmId);
    day.edit({ 'nodes.c2': undefined, 'nodes.c3': undefined });
    assert.deepEqual(await blockedBy('roll'), [
      ['vm-snapshot-lost', ['vmSnapshot:c2/before-upgrade@ID']],
      ['vm-snapshot-lost', undefined],
    ]);
    assert.deepEqual(await blockedBy('roll --set rollout.expendableVolumes=vmSnapshot:*'), [
      ['vm-snapshot-lost', undefined],
    ]);
  });

  it('removes a node with a disk that the stack file does not have, and keeps that disk', async () => {
    await day.site.shell(['qm', 'set', '113', '--scsi5', 'local-lvm:7']);
    const { volumes } = day.site.proxmox.site;
    const { content } = volumes.get(String(vm(113)?.config['scsi5']).replace(/,.*/, ''), 'loki');
    day.edit({ 'nodes.w3': undefined });
    await succeeds('roll');
    assert.deepEqual([vm(113), volumes.all().some((one) => one.content === content)], [undefined, true]);
  });

  it('blocks the replacement of a node with a data disk and a snapshot, whatever the stack file names', async () => {
    await snapshot(112);
    day.edit({ 'rollout.expendableVolumes': ['vmSnapshot:*'] });
    assert.deepEqual(await blockedBy('roll --replace w2'), [['data-disk-not-transferable', undefined]]);
  });

  it('keeps a snapshot that was taken after a run was killed right before the deletion', async () => {
    const { site } = day.site;
    site.world.trouble = ({ request, process }) => {
      if (!/^DELETE .*qemu\/102/.test(request)) return {};
      site.kill(process.driver, 'both');
      return { answer: 'no' };
    };
    assert.equal((await day.run('roll --replace c2')).exitCode, 'killed');
    site.world.trouble = () => ({});
    await snapshot(102);
    const { printed } = await day.run('roll');
    assert.match(printed, /snapshot before-upgrade would be deleted with the VM of c2/);
    assert.deepEqual([vm(102)?.snapshots?.length, day.site.violations()], [1, []]);
  });

  it('stops the last check at a snapshot that was taken during the drain', async () => {
    const { generation } = machine('c2');
    const act = () => day.site.proxmox.byHand.snapshot(102, 'late');
    const { exitCode } = await day.site.run(['roll', '--replace', 'c2'], undefined, { phases: 2, act });
    assert.match(day.story.join('\n'), /snapshot late would be deleted with the VM of c2/);
    assert.deepEqual([exitCode, machine('c2').generation, vm(102)?.snapshots?.length], [3, generation, 1]);
  });
});
