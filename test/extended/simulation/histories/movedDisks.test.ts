import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

const [CONTROL_PLANE, WORKER] = ['c1', 'w2'];
const ON_CEPH = { system: 'ceph', data: 'ceph' };

/** From the second test on, each continues with the cluster of the previous one. */
describe('a cluster whose owner moves and restores disks in Proxmox', () => {
  let site: ProxmoxHistory;

  afterEach(() => assert.deepEqual(site.violations(), []));

  const vmOf = (name: string) =>
    site.proxmox.site.vms.all().find(({ config }) => config['name'] === name) ?? assert.fail(`${name} has no VM`);
  const idOf = (node: string): number => vmOf(node).vmid;
  const generationOf = (node: string) => site.proxmox.hardware(idOf(node))?.generation;
  const volumeOf = (node: string, slot: string): string => String(vmOf(node).config[slot]).replace(/,.*/, '');
  const qm = (line: string) => enter(['qm', ...line.split(' ')]);

  async function enter(words: string[], host?: string): Promise<void> {
    const { exitCode, output } = await (words[0] === 'prox-ops' ? site.run(words.slice(1)) : site.shell(words, host));
    assert.equal(exitCode, 0, `${words.join(' ')}\n${output}`);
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
      for (const words of [...before, command ?? assert.fail(text)]) await enter(words, host);
    }
  }

  async function assertNothingPlanned(): Promise<void> {
    const { nodes, blockers } = (await site.plan()) ?? assert.fail('no plan');
    assert.deepEqual([nodes, blockers], [[], []]);
  }

  async function replace(node: string): Promise<void> {
    const generation = generationOf(node);
    await enter(['prox-ops', 'roll', '--replace', node]);
    assert.notEqual(generationOf(node), generation);
    assert.deepEqual((await site.status()).differences, []);
  }

  async function keepMovedSystemDisk(): Promise<void> {
    const { boot } = (await site.nodes())[CONTROL_PLANE]!;
    await qm(`disk move ${idOf(CONTROL_PLANE)} scsi0 local-lvm`);
    assert.deepEqual(await followAdvice(), ['unused-disk', 'move-system-disk']);
    assert.equal((await site.nodes())[CONTROL_PLANE]?.boot, boot);
    await site.refresh();
    await assertNothingPlanned();
  }

  it('keeps the moved system disk of the only control plane, and restarts nothing', async () => {
    site = await ProxmoxHistory.start(ON_CEPH, undefined, true);
    await keepMovedSystemDisk();
  });

  it('gives a control plane with a moved system disk its new VM on that storage', async () => {
    site = await ProxmoxHistory.start(ON_CEPH);
    await keepMovedSystemDisk();
    await replace(CONTROL_PLANE);
    assert.match(volumeOf(CONTROL_PLANE, 'scsi0'), /^local-lvm:/);
    assert.match(volumeOf(CONTROL_PLANE, 'ide2'), /^local-lvm:/);
  });

  it('protects a moved data disk again, keeps its original, and keeps the VM', async () => {
    const generation = generationOf(WORKER);
    await qm(`disk move ${idOf(WORKER)} scsi1 local-lvm`);
    assert.deepEqual(await followAdvice(), ['move-data-disk']);
    assert.equal(generationOf(WORKER), generation);
    assert.equal(volumeOf(WORKER, 'scsi1'), `local-lvm:vm-${1_000_000 + idOf(WORKER)}-disk-0`);
    assert.match(volumeOf(`${WORKER}-old-disks`, 'unused0'), /^ceph:/);
    await assertNothingPlanned();
  });

  it('gives its next VM that disk', async () => {
    await replace(WORKER);
    assert.match(volumeOf(WORKER, 'scsi1'), /^local-lvm:/);
  });

  it('replaces a node whose data disk was moved, and has no holder yet', async () => {
    await qm(`disk move ${idOf(WORKER)} scsi1 ceph --delete`);
    await replace(WORKER);
    assert.equal(volumeOf(WORKER, 'scsi1'), `ceph:vm-${1_000_000 + idOf(WORKER)}-disk-0`);
  });

  it('takes over the data disk of a VM that was restored over itself, and keeps the disk from before', async () => {
    const { byHand } = site.proxmox;
    const { vmid, host } = vmOf(WORKER);
    await site.inProxmox(() => {
      const backup = byHand.backup(vmid);
      byHand.stop(vmid);
      byHand.restore(backup, { vmid, host, force: true });
    });
    // Without a task of the restore, the VM only counts as stopped.
    assert.deepEqual(await followAdvice(), ['restore-data-disk', 'its VM 112 is stopped', 'unused-disk']);
    assert.deepEqual(site.flaws(), []);
  });
});
