import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory, WITH_PHOTOS } from '../../../simulation/histories/proxmoxHistory';

describe('a node that gets another VM id', () => {
  let site: ProxmoxHistory;
  let story: string[];

  const start = async (options: { ownsDisks?: true } = {}) => {
    const storages = { system: 'local-lvm', data: 'local-lvm', ...options };
    site = await ProxmoxHistory.start(storages, (story = []));
  };
  const set = (key: string, value: unknown) => void (site.text = edited(site.text, [{ key: `nodes.${key}`, value }]));
  const roll = async (...flags: string[]) => {
    const { exitCode, output } = await site.run(['roll', ...flags]);
    assert.equal(exitCode, 0, `${story.slice(-20).join('\n')}\n${output}`);
  };
  const assertWhole = async () =>
    assert.deepEqual([site.violations(), site.flaws(), (await site.status()).differences], [[], [], []]);
  const vmOf = (node: string) => site.proxmox.site.vms.all().find(({ config }) => config['name'] === node)!;
  const addToHa = (vmid: number) =>
    site.inProxmox(() => site.proxmox.console.request('POST', '/cluster/ha/resources', { sid: `vm:${vmid}` }));
  const jobs = () => site.proxmox.site.memberships.backup.map(({ vmid }) => vmid);

  describe('because a stranger has taken its own', () => {
    let lookOfStranger: () => string;
    let before: string;

    /** Its disks have the slots and the names of a node's. */
    function takeId(vmid: number, host: string): void {
      const { byHand, site: proxmox } = site.proxmox;
      byHand.create({ vmid, host, name: 'files', options: { scsi0: 'local-lvm:8', scsi1: 'local-lvm:8' } });
      byHand.start(vmid);
      lookOfStranger = () => {
        const { config, power } = proxmox.vms.find(vmid)!;
        return JSON.stringify([
          config,
          power !== undefined,
          proxmox.memberships.ha.some(({ sid }) => sid === `vm:${vmid}`),
        ]);
      };
      before = lookOfStranger();
    }

    async function loseIdInRun(node: string, host?: string): Promise<void> {
      const old = vmOf(node);
      let isTaken = false;
      site.hosts.events.on('vm.deleted', ({ name }) => {
        if (name !== node || isTaken) return;
        isTaken = true;
        takeId(old.vmid, host ?? old.host);
      });
      assert.notEqual((await site.run(['roll', '--replace', node])).exitCode, 0);
    }

    async function loseIdByHand(node: string, host?: string): Promise<void> {
      const old = vmOf(node);
      await site.inProxmox(() => [site.proxmox.byHand.remove(old.vmid), takeId(old.vmid, host ?? old.host)]);
    }

    async function followAdvice(node: string): Promise<void> {
      const { printed = '' } = await site.status();
      assert.match(printed.replaceAll(/\s+/g, ' '), new RegExp(`has taken its id.*Give ${node} another vmId`));
      const refused = await site.run(['roll', '--replace', node]);
      assert.match(refused.output.replaceAll(/\s+/g, ' '), /another vmId/);
      assert.doesNotMatch(
        printed + refused.output,
        /stop its VM|qm (stop|shutdown|destroy|reset)|that guest another id/i,
      );
      set(`${node}.vmId`, 150);
      await roll();
      assert.deepEqual([vmOf(node).vmid, lookOfStranger()], [150, before]);
      await assertWhole();
    }

    for (const [when, lose] of [
      ['in a replacement', loseIdInRun],
      ['after a manual deletion', loseIdByHand],
    ] as const)
      for (const [node, host] of [
        [WITH_PHOTOS, undefined],
        ['w2', 'odin'],
        ['c2', undefined],
      ] as const)
        it(`is finished: ${node}, ${when}, on ${host ? 'another' : 'the same'} host`, async () => {
          await start();
          const { vmid } = vmOf(node);
          site.proxmox.site.memberships.backup = [{ id: 'nightly', vmid: String(vmid) }];
          await lose(node, host);
          await followAdvice(node);
          assert.deepEqual(jobs(), [`${vmid},150`]);
        });

    it('gets the data disk that its old VM owned, and its HA resource', async () => {
      await start({ ownsDisks: true });
      await addToHa(vmOf(WITH_PHOTOS).vmid);
      await loseIdInRun(WITH_PHOTOS);
      await followAdvice(WITH_PHOTOS);
      assert.deepEqual(
        site.proxmox.site.memberships.ha.map(({ sid }) => sid),
        ['vm:150'],
      );
    });

    it('can be removed instead', async () => {
      await start();
      await loseIdByHand('w3');
      set('w3', undefined);
      await roll();
      assert.deepEqual([lookOfStranger(), site.isUnfinished(), (await site.plan())?.nodes], [before, false, []]);
    });
  });

  describe('in the stack file', () => {
    beforeEach(async () => {
      await start();
      site.proxmox.site.memberships.backup = [
        { id: 'nightly', vmid: '111,113' },
        { id: 'other', vmid: '112' },
      ];
      set('w3.vmId', 150);
    });

    it('stays in its backup job, its HA resource and its HA rule', async () => {
      const { memberships } = site.proxmox.site;
      await addToHa(113);
      memberships.rules.push({ rule: 'place', type: 'node-affinity', resources: 'vm:113', nodes: 'loki' });
      assert.ok((await site.plan())!.warnings.some(({ code }) => code === 'vm-id-changes'));
      await roll();
      assert.deepEqual(
        [jobs(), memberships.ha.map(({ sid }) => sid), memberships.rules.map(({ resources }) => resources)],
        [['111,150', '112'], ['vm:150'], ['vm:150']],
      );
    });

    it('keeps its old id in the job after an abort', async () => {
      assert.equal((await site.run(['roll'], 2)).exitCode, 'killed');
      assert.deepEqual(jobs(), ['111,113,150', '112']);
      assert.equal((await site.run(['abort'])).exitCode, 0);
      assert.deepEqual(jobs(), ['111,113', '112']);
    });

    it('is not drained while the token may not edit its job', async () => {
      const { hosts } = site;
      const send = hosts.send.bind(hosts);
      hosts.send = (token, method, target, body) =>
        send(token, method, method === 'PUT' ? target.replace('/backup/nightly', '/backup/hidden') : target, body);
      assert.equal((await site.run(['roll'])).exitCode, 2);
      assert.match(
        story.join('\n'),
        /would lose its backups[^]*pvesh set \/cluster\/backup\/nightly --vmid 111,113,150/,
      );
      assert.deepEqual([site.proxmox.running(113), site.isUnfinished()], [true, false]);
      site.proxmox.site.memberships.backup[0]!.vmid = '111,113,150';
      await roll();
      assert.match(story.join('\n'), /pvesh set \/cluster\/backup\/nightly --vmid 111,150/);
    });
  });
});
