import assert from 'node:assert/strict';
import { isDiskless } from '../../../../lab/linstor/model/state.js';
import { withCertificates } from '../../../simulation/credentials';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';
import { type Cluster, SHARING_HOSTS } from '../../../simulation/histories/simulate';
import { product } from '../../../simulation/product';

const { verificationOf } = product('build/driver/cli/commands/verify');
const { readHostPlan } = product('build/driver/features/power/host');
const { checksText } = product('build/driver/show/checks');

/** Each of three hosts has a control plane and a worker. w1 has the only copy of the photos. */
const SPREAD: Cluster = { system: 'local-lvm', data: 'local-lvm' };

/** In both clusters, pvc-db is on w1 and w2, and pvc-photos on w2 and w3. With shared hosts, odin has w1 and w3. */
describe('the hosts of a simulated cluster', () => {
  let site: ProxmoxHistory;
  let story: string[];

  const start = async (cluster: Cluster) => void (site = await ProxmoxHistory.start(cluster, (story = [])));
  const set = (key: string, value: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const warnings = async (code: string) =>
    (await site.plan())!.warnings.filter((one) => one.code === code).map(({ message }) => message);
  const lost = async () => (await site.plan())!.blockers.flatMap((one) => one.lost ?? one.message);
  const verify = () => site.read('verify', ({ stack }) => verificationOf(withCertificates(stack), undefined));
  const verified = async (code: string) =>
    (await verify()).warnings!.filter((one) => one.code === code).map(({ message }) => message);
  const holders = (volume: string) =>
    [...site.site.world.linstor.model.cluster.definition(volume)!.replicas.values()]
      .filter((replica) => !isDiskless(replica))
      .map(({ node }) => node.name)
      .sort();

  async function roll(...flags: string[]) {
    const { exitCode, output } = await site.run(['roll', ...flags]);
    assert.equal(exitCode, 0, `${output}\n${story.slice(-30).join('\n')}`);
    assert.deepEqual([site.violations(), site.site.world.linstor.heldSettings()], [[], []]);
  }

  describe('a plan', () => {
    it('is blocked by the volumes that it would leave on one host, until the stack file names them', async () => {
      await start(SPREAD);
      for (const node of ['w2', 'w3']) set(`nodes.${node}.host`, 'odin');
      assert.match((await lost()).join(), /^oneHost:default\/db@\w{8},oneHost:default\/photos@\w{8}$/);
      set('rollout.expendableVolumes', ['oneHost:default/*']);
      assert.deepEqual(await warnings('volume-on-one-host'), [
        'After this run, default/db and default/photos would lose data if odin died, because no other host will have a copy.',
      ]);
      await roll();
      assert.match((await verified('copies-share-host')).join(), /db and default\/photos .* odin died/);
    });

    it('only warns if the other copy was on a node that is dead', async () => {
      await start(SPREAD);
      await site.byHand('w3', { what: 'stop' });
      await site.inProxmox(() => site.site.world.clock.delay(600_000));
      set('nodes.w3.host', 'thor');
      site.site.world.api.remove('/api/v1/persistentvolumes/photos');
      set('nodes.w1.host', 'thor');
      const { blockers } = (await site.plan())!;
      assert.match(blockers.flatMap((one) => one.lost ?? []).join(), /^oneHost:default\/db@\w{8}$/);
    });

    it('says nothing of volumes whose disks are on a shared storage', async () => {
      await start({ system: 'ceph', data: 'ceph' });
      for (const node of ['w2', 'w3']) set(`nodes.${node}.host`, 'odin');
      assert.deepEqual([await warnings('volume-on-fewer-hosts'), await lost()], [[], []]);
      await roll();
      assert.deepEqual((await verify()).warnings, []);
    });

    it('says nothing if a worker is exchanged for one on the same host', async () => {
      await start(SPREAD);
      set('nodes.w3', undefined);
      set('nodes.w5', { role: 'worker', vmId: 115, host: 'loki', address: '127.251.0.15' });
      assert.deepEqual([await warnings('volume-on-fewer-hosts'), await lost()], [[], []]);
      await roll();
    });

    it("names the majority of Ceph's monitors if a worker moves to the host of another", async () => {
      await start({ system: 'ceph', data: 'ceph' });
      site.site.world.addRook();
      await site.inProxmox(() => site.site.world.clock.delay(900_000));
      assert.deepEqual(await verified('storage-depends-on-host'), []);
      const before = site.text;
      set('nodes.w3.host', 'odin');
      assert.match(
        (await warnings('storage-majority-on-fewer-hosts')).join(),
        /would stop if odin died, because 2 of its 3 monitors will run there \(on w1 and w3\)/,
      );
      site.text = before;
      await site.byHand('w3', { what: 'migrate', host: 'odin' });
      assert.match((await verified('storage-depends-on-host')).join(), /odin died.* 2 of its 3 monitors/);
      const drain = await site.read('host drain', ({ stack }) => readHostPlan(stack, 'odin'));
      assert.match(JSON.stringify(drain), /1 of its 3 monitors would work.*Move a node with a monitor/);
    });

    it("names etcd's majority if a control plane moves to the host of another", async () => {
      await start(SPREAD);
      set('nodes.c3.host', 'odin');
      assert.deepEqual(await warnings('etcd-on-fewer-hosts'), [
        'After this run, etcd would lose its majority if odin died, because 2 of its 3 members will run there (c1 and c3).',
      ]);
    });

    it('counts a migrated VM where it runs, and at home once it is replaced', async () => {
      await start(SPREAD);
      await site.byHand('c3', { what: 'migrate', host: 'odin' });
      assert.match((await warnings('control-planes-share-host')).join(), /c1 and c3 .* majority.* from loki/);
      assert.match((await verified('etcd-depends-on-host')).join(), /odin died, because it runs 2 of the 3/);
      set('nodes.c3.host', 'frey');
      assert.deepEqual(await warnings('control-planes-share-host'), []);
    });
  });

  it('says that a migrated VM has its old zone', async () => {
    await start(SPREAD);
    set('proxmox.region', 'home');
    await roll();
    await site.byHand('c3', { what: 'migrate', host: 'frey' });
    const { warnings } = (await site.plan())!;
    assert.match(warnings.map(({ message }) => message).join(), /Kubernetes still has loki as its zone/);
  });

  it('names the volumes of a drained host that have no copy elsewhere', async () => {
    await start(SPREAD);
    for (const node of ['w2', 'w3']) set(`nodes.${node}.host`, 'odin');
    set('rollout.expendableVolumes', ['oneHost:default/*']);
    await roll();
    const { findings } = await site.read('host drain', ({ stack }) => readHostPlan(stack, 'odin'));
    const { object } = findings.find(({ code }) => code === 'copies-share-host') ?? {};
    assert.equal(object, 'LINSTOR resource pvc-db, LINSTOR resource pvc-photos');
  });

  describe('an evacuation', () => {
    it('keeps the replicas of each volume on different hosts', async () => {
      await start(SHARING_HOSTS);
      set('nodes.w2', undefined);
      assert.deepEqual([await warnings('volume-on-fewer-hosts'), await lost()], [[], []]);
      await roll();
      assert.deepEqual(['pvc-db', 'pvc-photos'].map(holders), [
        ['w1', 'w4'],
        ['w3', 'w4'],
      ]);
    });

    it('is finished without delay after a run that was killed while it copied', async () => {
      await start(SHARING_HOSTS);
      set('nodes.w2', undefined);
      const { world } = site.site;
      world.trouble = ({ request, process }) => {
        if (request === 'linstor autoplace pvc-photos') site.site.kill(process.engine?.engine ?? process, 'both');
        return {};
      };
      assert.equal((await site.run(['roll'])).exitCode, 'killed');
      world.trouble = () => ({});
      const since = world.clock.now();
      await roll();
      assert.deepEqual([holders('pvc-db').join(), holders('pvc-photos').join()], ['w1,w4', 'w3,w4']);
      assert.ok(world.clock.now() - since < 10 * 60_000, story.slice(-40).join('\n'));
    });

    it('of the last worker of a host needs the names of the volumes', async () => {
      await start(SHARING_HOSTS);
      for (const node of ['w2', 'w4']) set(`nodes.${node}`, undefined);
      assert.match((await lost()).join(), /^oneHost:default\/db@\w{8},oneHost:default\/photos@\w{8}$/);
      set('rollout.expendableVolumes', await lost());
      await roll();
    });

    it('breaks I21 if LINSTOR ignores the choice', async () => {
      await start(SHARING_HOSTS);
      site.site.world.linstor.client.autoplace = () => Promise.resolve([]);
      set('nodes.w2', undefined);
      await site.run(['roll']);
      assert.match(site.violations().join(), /I21: the copies of pvc-photos were on 2 hosts, and are now on 1/);
    });
  });

  it('verify names a volume with one copy', async () => {
    await start(SPREAD);
    const report = await verify();
    assert.match(checksText(report), /1 warning:\n {2}! default\/photos would be lost if the host odin died/);
  });

  describe("Proxmox's HA", () => {
    const withHa = (...ids: number[]) =>
      site.proxmox.site.memberships.ha.push(
        ...ids.map((id) => ({ sid: `vm:${id}`, type: 'vm' as const, state: 'started' })),
      );

    it('gets a warning for a VM with a local disk, unless a rule keeps it on its host', async () => {
      await start({ system: 'ceph', data: 'local-lvm' });
      withHa(101, 112);
      assert.deepEqual(await warnings('ha-failover-fails'), [
        'If thor died, Proxmox HA would move w2 to a host where it cannot run, because only thor has its disk scsi1 on local-lvm.',
      ]);
      const rule = { rule: 'home', type: 'node-affinity', resources: 'vm:112', nodes: 'thor:1', strict: 1 };
      site.proxmox.site.memberships.rules.push(rule);
      assert.deepEqual(await warnings('ha-failover-fails'), []);
    });

    it('gets no warning for a VM whose rule avoids all other hosts, unless Proxmox ignores the rule', async () => {
      await start({ system: 'ceph', data: 'local-lvm' });
      withHa(112);
      const others = site.proxmox.site.hosts.all().flatMap(({ name }) => (name === 'thor' ? [] : name));
      const rule = { rule: 'home', type: 'node-affinity', resources: 'vm:112', affinity: 'negative', strict: 1 };
      const warningsWith = async (more: object): Promise<number> => {
        site.proxmox.site.memberships.rules.splice(0, 1, { ...rule, ...more });
        return (await warnings('ha-failover-fails')).length;
      };
      assert.equal(await warningsWith({ nodes: others.join() }), 0);
      assert.equal(await warningsWith({ nodes: 'thor' }), 1);
      assert.equal(await warningsWith({ nodes: others.join(), errors: { resources: 'is in another rule' } }), 1);
    });

    it('gets no warning for a VM that a restricted group of Proxmox VE 8 keeps on its host', async () => {
      await start({ system: 'ceph', data: 'local-lvm' });
      const { memberships } = site.proxmox.site;
      const group = { group: 'home', nodes: 'thor:1', restricted: 0 };
      memberships.groups.push(group);
      memberships.ha.push({ sid: 'vm:112', type: 'vm', state: 'started', group: 'home' });
      assert.equal((await warnings('ha-failover-fails')).length, 1);
      group.restricted = 1;
      assert.deepEqual(await warnings('ha-failover-fails'), []);
      group.nodes = 'thor:1,odin';
      assert.equal((await warnings('ha-failover-fails')).length, 1);
    });

    it('keeps a replaced node in its rules, but not a removed one', async () => {
      await start({ system: 'ceph', data: 'ceph', isLarge: true });
      withHa(111, 112, 114);
      const { memberships } = site.proxmox.site;
      memberships.rules.push(
        { rule: 'apart', type: 'resource-affinity', resources: 'vm:111,vm:114' },
        { rule: 'fast', type: 'node-affinity', resources: 'vm:111,vm:112,vm:114', nodes: 'odin,thor' },
      );
      set('nodes.w4', undefined);
      await roll();
      await roll('--replace', 'w2');
      assert.deepEqual(
        memberships.rules.map(({ rule, resources }) => `${rule} ${resources}`),
        ['fast vm:111,vm:112'],
      );
    });
  });
});
