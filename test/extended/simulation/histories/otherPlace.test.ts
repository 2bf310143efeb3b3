import assert from 'node:assert/strict';
import { refusal } from '../../../../lab/proxmox/errors.js';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory, WITH_PHOTOS } from '../../../simulation/histories/proxmoxHistory';

describe('a worker with a data disk that gets another place', () => {
  let site: ProxmoxHistory;
  let story: string[];

  beforeEach(async () => (site = await ProxmoxHistory.start({ system: 'ceph', data: 'local-lvm' }, (story = []))));

  const set = (key: string, value: unknown) => void (site.text = edited(site.text, [{ key: `nodes.${key}`, value }]));
  const qm = async (words: string) =>
    assert.equal((await site.shell(['qm', ...words.split(' ')], undefined)).output, '');
  const ops = async (...args: string[]) =>
    assert.equal((await site.run(args)).exitCode, 0, story.slice(-20).join('\n'));
  const codes = async (of: 'blockers' | 'warnings') => (await site.plan())![of].map(({ code }) => code);
  const aboutStranded = async () => {
    const { blockers, warnings } = (await site.plan())!;
    return [...blockers, ...warnings].filter(({ code }) => code?.endsWith('stranded'));
  };
  const assertWhole = async () =>
    assert.deepEqual([site.violations(), site.flaws(), (await site.status()).differences], [[], [], []]);

  /** Its nodes get the host frey in the stack file. */
  async function loseHost(host: string, ...nodes: string[]): Promise<void> {
    const { byHand } = site.proxmox;
    await site.inProxmox(() => [byHand.removeHost(host), byHand.removeHostFolder(host)]);
    for (const node of nodes) set(`${node}.host`, 'frey');
  }

  it('takes its data to another host as the plan advises', async () => {
    await qm('disk move 111 scsi1 ceph');
    await ops('roll');
    set(`${WITH_PHOTOS}.host`, 'thor');
    assert.match((await site.run(['roll'])).output, /migrate the VM instead/);
    await qm('migrate 111 thor --online');
    await ops('roll');
    await ops('roll', '--replace', WITH_PHOTOS);
    await assertWhole();
  });

  it('stays on its host until a moved disk is protected, and then keeps that disk', async () => {
    const { text } = site;
    await qm('disk move 113 scsi1 ceph');
    set('w3.host', 'thor');
    assert.deepEqual(await codes('blockers'), ['data-disk-unprotected']);
    site.text = text;
    await ops('roll');
    set('w3.host', 'thor');
    assert.deepEqual(await codes('warnings'), []);
    await ops('roll');
    await assertWhole();
  });

  it('has a plan that checks its present VM, and not the one with its next id', async () => {
    set('w3.vmId', 150);
    assert.deepEqual(await codes('warnings'), []);
    await qm('clone 113 150 --full 1 --name w3');
    assert.deepEqual(await codes('blockers'), ['vm-id-in-use']);
  });

  it('keeps its VM if another guest takes its next id during the drain', async () => {
    set('w3.vmId', 150);
    const act = () => void site.proxmox.byHand.create({ name: 'mine', vmid: 150, host: 'thor', options: {} });
    assert.equal((await site.run(['roll'], undefined, { phases: 2, act })).exitCode, 3);
    assert.equal(site.proxmox.running(113), true);
  });

  it('is replaced after a move of its disk that follows a new id', async () => {
    set('w3.vmId', 150);
    await ops('roll');
    await qm('disk move 150 scsi1 ceph');
    await ops('roll', '--replace', 'w3');
    await assertWhole();
  });

  it('finds its data on shared storage after a new id, a moved disk and a lost host', async () => {
    set(`${WITH_PHOTOS}.vmId`, 150);
    await ops('roll');
    await qm('disk move 150 scsi1 ceph');
    await ops('roll');
    await loseHost('odin', 'c1', WITH_PHOTOS);
    assert.equal((await codes('blockers')).includes('data-disk-stranded'), false);
    await ops('roll');
    await assertWhole();
  });

  for (const [vmId, ...storages] of [
    [111, 'ceph'],
    [111, 'ceph', 'nas'],
    [150, 'ceph'],
  ] as const)
    it(`gives VM ${vmId} the disk that was moved to ${storages.join(' and ')} just before its host was lost`, async () => {
      for (const storage of storages) {
        await ops('roll');
        await qm(`disk move 111 scsi1 ${storage}`);
      }
      await loseHost('odin', 'c1', WITH_PHOTOS);
      set(`${WITH_PHOTOS}.vmId`, vmId);
      set('w5', { role: 'worker', vmId: 100, host: 'frey', address: '127.251.0.15' });
      const stranded = (await site.plan())!.blockers.filter(({ code }) => code === 'data-disk-stranded');
      assert.equal(stranded.length, 1);
      const { first = [], command = [], host } = stranded[0]!.ways!.keep!;
      for (const words of first) assert.equal((await site.shell(words, host)).output, '');
      await ops(...command.slice(1));
      await ops('roll');
      await assertWhole();
    });

  for (const vmId of [113, 150])
    it(`blocks until the data disk of a lost VM is given up by name, if the next one has the id ${vmId}`, async () => {
      await qm('disk move 113 scsi1 ceph');
      const [volume] = String(site.proxmox.site.vms.find(113)!.config['scsi1']).split(',');
      await loseHost('loki', 'c3', 'w3');
      set('w3.vmId', vmId);
      const stranded = (all: { code?: string | undefined; object?: string }[]) =>
        all.flatMap(({ code, object }) => (code === 'data-disk-stranded' ? object : []));
      assert.deepEqual(stranded((await site.plan())!.blockers), [volume]);
      const refused = await site.run(['roll', '--set', 'rollout.expendableVolumes=disk:w3']);
      assert.deepEqual([refused.begun, refused.blockers?.map(({ code }) => code)], [[], ['data-disk-stranded']]);
      await ops('roll', '--set', /rollout\.expendableVolumes=disk:w3@\w+/.exec(refused.output)![0]);
      const ofRun = site['site'].events.filter((event) => event.type === 'preflight').at(-1)!;
      assert.deepEqual(stranded(ofRun.warnings), [volume]);
    });

  it('deletes no cloud-init drive on the storage that it gets after its host was lost', async () => {
    site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'ceph' }, story);
    const { volumes } = site.proxmox.site;
    const foreign = volumes.allocate({
      storage: 'ceph',
      host: 'frey',
      vmid: 113,
      bytes: 4 * 2 ** 20,
      suffix: 'cloudinit',
    });
    await loseHost('loki', 'c3', 'w3');
    set('w3.storage', 'ceph');
    const { output } = await site.run(['roll']);
    assert.equal(volumes.find(foreign.volid, 'frey'), foreign);
    assert.match(output, /another Proxmox cluster/);
    await site.shell(['pvesm', 'free', foreign.volid], 'frey');
    await ops('roll');
  });

  it('says that it cannot look for the disk of a lost host on a storage that is away', async () => {
    await qm('disk move 111 scsi1 nas');
    await loseHost('odin', 'c1', WITH_PHOTOS);
    const stranded = async () => (await aboutStranded()).map(({ code }) => code);
    const { volumes } = site.proxmox.site;
    const list = volumes.list.bind(volumes);
    // Proxmox still lists the storage itself, so its usage must not depend on its content.
    volumes.used = () => 0;
    volumes.list = (storage, host) => {
      if (storage === 'nas') throw refusal("storage 'nas' is not online");
      return list(storage, host);
    };
    assert.deepEqual(await stranded(), ['data-disk-may-be-stranded']);
    volumes.list = list;
    assert.deepEqual(await stranded(), ['data-disk-stranded']);
  });

  it('says that it cannot look for the disk of a lost host if the list of storages gets no answer', async () => {
    // With a cloud-init drive left on shared storage, the plan cannot do without that list.
    site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'local-lvm' }, story);
    await qm('disk move 111 scsi1 nas');
    await loseHost('odin', 'c1', WITH_PHOTOS);
    const hosts = site['hosts'];
    const send = hosts.send.bind(hosts);
    hosts.send = (token, method, target, body) =>
      target === '/nodes/frey/storage' ? Promise.reject(new Error('no answer')) : send(token, method, target, body);
    const [unknown] = await aboutStranded();
    assert.deepEqual([unknown?.code, unknown?.object], ['data-disk-may-be-stranded', 'frey']);
    hosts.send = send;
    assert.equal((await aboutStranded())[0]?.code, 'data-disk-stranded');
  });

  for (const [change, undo] of [
    ['--disable 1', '--disable 0'],
    ['--nodes thor', '--delete nodes'],
  ] as const)
    it(`says that it cannot look for the disk of a lost host on a storage with ${change}`, async () => {
      await qm('disk move 111 scsi1 nas');
      await loseHost('odin', 'c1', WITH_PHOTOS);
      const strandedAfter = async (words: string) => {
        assert.equal((await site.shell(['pvesm', 'set', 'nas', ...words.split(' ')], 'frey')).output, '');
        return (await aboutStranded()).map(({ code }) => code);
      };
      assert.deepEqual(await strandedAfter(change), ['data-disk-may-be-stranded']);
      assert.deepEqual(await strandedAfter(undo), ['data-disk-stranded']);
    });

  it('gets no empty disk while the storage is away on which its lost VM owned one', async () => {
    site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'nas', ownsDisks: true }, story);
    await loseHost('loki', 'c3', 'w3');
    await site.shell(['pvesm', 'set', 'nas', '--disable', '1'], 'frey');
    assert.ok((await codes('blockers')).includes('data-disk-stranded'));
  });

  it('is repaired without a blocker if the disk that its VM owned was lost with the host', async () => {
    site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'local-lvm', ownsDisks: true }, story);
    await loseHost('loki', 'c3', 'w3');
    await site.shell(['pvesm', 'set', 'nas', '--disable', '1'], 'frey');
    assert.deepEqual(await codes('blockers'), []);
    assert.ok((await codes('warnings')).includes('data-disk-gone'));
  });

  it('leaves a host whose template was migrated, and deletes that template where it is', async () => {
    const { vmid } = site.proxmox.site.vms.all().find(({ host, config }) => host === 'loki' && config['template'])!;
    await qm(`migrate ${vmid} thor`);
    for (const node of ['c3', 'w3']) set(`${node}.host`, 'frey');
    await ops('roll');
    assert.equal(site.proxmox.site.vms.find(vmid), undefined);
  });

  it('brings a template to a new host, and leaves only its data disk there when it is removed', async () => {
    const onFrey = () => site.proxmox.site.vms.all().filter(({ host }) => host === 'frey');
    assert.deepEqual([(await site.plan())?.nodes, onFrey()], [[], []]);
    set('w4', { role: 'worker', vmId: 114, host: 'frey', address: '127.251.0.14' });
    assert.deepEqual((await site.run(['roll'])).begun, ['w4']);
    assert.ok(site.proxmox.running(114) && onFrey().some(({ config }) => config['template']));
    set('w4', undefined);
    await ops('roll');
    assert.deepEqual(
      onFrey().map(({ config }) => config['name']),
      ['w4-data'],
    );
    await assertWhole();
  });

  it('gets no new tag while its storage is disabled', async () => {
    await site.shell(['pvesm', 'set', 'ceph', '--disable', '1'], undefined);
    set('w3.tags', ['cellar']);
    assert.deepEqual(await codes('blockers'), ['vm-storage-unavailable']);
  });

  it('can only be finished if a killed run has left its new VM without its own system disk', async () => {
    assert.equal((await site.run(['roll', '--replace', 'w3'], 7)).exitCode, 'killed');
    assert.match(site.proxmox.site.vms.find(113)?.config['tags'] ?? '', /awaits-disk/);
    assert.match((await site.run(['abort'])).output, /To finish its replacement/);
    await ops('roll');
    await assertWhole();
  });

  for (const other of ['w3', 'w2'])
    it(`gets its VM after a killed run and an edit of ${other}, if the old VM was deleted in Proxmox`, async () => {
      for (const command of ['stop', 'destroy']) await qm(`${command} 113`);
      assert.equal((await site.run(['roll', '--replace', 'w3'], 3)).exitCode, 'killed');
      set(`${other}.address`, '127.251.0.77');
      await ops('roll');
      await assertWhole();
    });
});
