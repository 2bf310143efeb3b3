import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

describe('a host that is lost with two of five control planes', () => {
  it('takes one edit and one roll', async () => {
    const story: string[] = [];
    const site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'local-lvm' }, story);
    const roll = async (edits: Record<string, unknown>): Promise<string[]> => {
      site.text = edited(
        site.text,
        Object.entries(edits).map(([key, value]) => ({ key: `nodes.${key}`, value })),
      );
      const { exitCode, begun } = await site.run(['roll']);
      assert.equal(exitCode, 0, story.slice(-30).join('\n'));
      return begun;
    };
    const role = 'controlplane';
    await roll({
      c4: { role, vmId: 104, host: 'thor', address: '127.251.0.4' },
      c5: { role, vmId: 105, host: 'loki', address: '127.251.0.5' },
    });
    await site.inProxmox(() => {
      site.proxmox.byHand.removeHost('thor');
      site.proxmox.byHand.removeHostFolder('thor');
    });
    assert.deepEqual(await roll({ 'c2.host': 'frey', 'c4.host': 'odin', 'w2.host': 'frey' }), ['c2', 'c4', 'w2']);
    assert.deepEqual([site.violations(), site.flaws(), (await site.status()).differences], [[], [], []]);
  });
});

describe('a node that is down for a reason that Proxmox shows', () => {
  const CAUSES: Record<string, (site: ProxmoxHistory) => unknown> = {
    'its host is offline': ({ proxmox }) => proxmox.byHand.killHost('thor'),
    'its VM is paused': ({ proxmox, site }) => {
      const vm = site.world.machines.of('w2')!;
      site.world.machines.restartKubelet(Object.assign(vm, { broken: 'kubelet' }));
      return proxmox.console.run(['qm', 'suspend', String(vm.vmId)]);
    },
  };
  for (const [cause, act] of Object.entries(CAUSES))
    it(`gets no advice to replace it if ${cause}`, async () => {
      const site = await ProxmoxHistory.start({ system: 'local-lvm', data: 'local-lvm' });
      await site.inProxmox(() => act(site));
      const { blockers = [] } = await site.run(['roll', '--replace', 'w1']);
      assert.ok(blockers.some(({ code }) => code === 'node-unhealthy'));
      assert.doesNotMatch(JSON.stringify(blockers), /--replace/);
    });

  it('is named at the end of a run that has left it down', async () => {
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    for (const words of ['migrate 111 thor --online', 'stop 113', 'destroy 113'])
      await site.shell(['qm', ...words.split(' ')], undefined);
    site.text = edited(site.text, [{ key: 'nodes.w1.host', value: 'thor' }]);
    assert.equal((await site.run(['roll'])).exitCode, 0);
    assert.match(
      JSON.stringify(site.site.events.filter(({ type }) => type === 'notice')),
      /w3 is down.*roll --replace w3/,
    );
  });

  for (const [key, value] of Object.entries({ tags: ['cellar'], labels: { room: 'cellar' } }))
    it(`gets no new ${key} while its host is offline`, async () => {
      const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
      await site.inProxmox(() => site.proxmox.byHand.killHost('thor'));
      site.text = edited(site.text, [{ key: `nodes.w2.${key}`, value }]);
      assert.deepEqual(
        (await site.run(['roll'])).blockers?.map(({ code }) => code),
        ['vm-down'],
      );
    });

  it('gets no copy of a system disk if its VM is gone, because it is away already', async () => {
    const story: string[] = [];
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' }, story);
    for (const command of ['stop', 'destroy']) await site.shell(['qm', command, '102'], undefined);
    assert.equal((await site.run(['roll', '--replace', 'c2'])).exitCode, 0);
    assert.doesNotMatch(story.join('\n'), /while it still serves/);
  });

  it('gets none either if its VM is off, because its pods would wait for it', async () => {
    const story: string[] = [];
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' }, story);
    await site.shell(['qm', 'stop', '102'], undefined);
    const { clock } = site.site.world;
    await clock.run(clock.delay(120_000), 240_000);
    assert.equal((await site.run(['roll', '--replace', 'c2'])).exitCode, 0);
    assert.doesNotMatch(story.join('\n'), /while it still serves/);
  });
});
