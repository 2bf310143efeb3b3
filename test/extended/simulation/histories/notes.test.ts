import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { edited } from '../../../simulation/histories/edits';
import { ProxmoxHistory } from '../../../simulation/histories/proxmoxHistory';

describe('notes of a VM', () => {
  const BOOT_PATCH = { key: 'talos.patches.cluster', value: [{ machine: { env: { A: 'b' } } }] };
  const TALOS = { key: 'releases.a.talos', value: 'v1.12.5' };
  for (const [what, edits] of Object.entries({
    'an upgrade': [TALOS],
    'a boot patch': [BOOT_PATCH],
    both: [TALOS, BOOT_PATCH],
  }))
    it(`stay below the line of prox-ops after ${what} in place`, async () => {
      const story: string[] = [];
      const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' }, story);
      const vm = () => site.proxmox.site.vms.find(101)!.config;
      const line = String(vm()['description']);
      await site.inProxmox(() => void (vm()['description'] = `${line}\n\nIn the cellar, $& left.`));
      site.text = edited(site.text, edits);
      assert.equal((await site.run(['roll'])).exitCode, 0, story.slice(-20).join('\n'));
      const [next, ...notes] = String(vm()['description']).split('\n');
      assert.deepEqual([next === line, notes], [false, ['', 'In the cellar, $& left.']]);
      assert.deepEqual((await site.plan())?.nodes, []);
    });

  const NOTES = 'In the cellar.\nThe password is hunter2 & more.';

  async function withNotes(cluster: Parameters<typeof BadDay.start>[0] = {}) {
    const day = await BadDay.start(cluster);
    if (cluster.adopted) await day.run('roll');
    const vm = () => day.site.proxmox.site.vms.find(101)!.config;
    await day.site.inProxmox(() => void (vm()['description'] += `\n\n${NOTES}`));
    const notes = () => String(vm()['description']).split('\n').slice(1).join('\n').trim();
    return { day, vm, notes, before: notes(), generation: vm()['vmgenid'] };
  }

  for (const [what, cluster] of Object.entries({
    'a control plane': {},
    'an adopted node': { adopted: 'ISO' },
  } as const))
    it(`go to the new VM of ${what}, and stay through later updates`, async () => {
      const { day, vm, notes, before, generation } = await withNotes(cluster);
      const node = day.site.site.world.machines.vms.get(101)!.node!.name;
      const roll = async (line = 'roll') => {
        const { exitCode, printed } = await day.run(line);
        assert.deepEqual([exitCode, notes()], [0, before], printed);
      };
      await roll(`roll --replace ${node}`);
      const next = vm()['vmgenid'];
      assert.notEqual(next, generation);
      day.edit({ [`nodes.${node}.tags`]: ['cellar'] });
      await roll();
      day.edit({ [`nodes.${node}.hardware.memory`]: 6144, 'releases.a.talos': 'v1.12.5' });
      await roll();
      assert.deepEqual([vm()['vmgenid'], (await day.site.plan())?.nodes], [next, []]);
    });

  it('go to the VM of a rollback, once', async () => {
    const { day, vm, notes } = await withNotes();
    const generations = new Set([vm()['vmgenid']]);
    for (const line of ['release v1.13.1 --kubernetes v1.34.1', 'roll --nodes c1', 'rollback c1']) {
      const { exitCode, printed } = await day.run(line);
      assert.deepEqual([exitCode, notes()], [0, NOTES], printed);
      generations.add(vm()['vmgenid']);
    }
    assert.equal(generations.size, 3);
  });

  it('outlast a run that is killed without a VM, and no one can read them in the lease', async () => {
    const { day, notes, generation, vm } = await withNotes();
    const { site } = day.site;
    site.world.trouble = ({ request, process }) => {
      if (!day.site.proxmox.site.vms.find(101) && request) site.kill(process.engine?.engine ?? process, 'both');
      return {};
    };
    assert.equal((await day.run('roll --replace c1')).exitCode, 'killed');
    site.world.trouble = () => ({});
    const leases = JSON.stringify(site.world.api.all('/apis/coordination.k8s.io/v1/leases'));
    assert.deepEqual([leases.includes('prox-ops.io/notes'), leases.includes('hunter2')], [true, false]);
    assert.equal((await day.run('roll')).exitCode, 0);
    assert.deepEqual([notes(), vm()['vmgenid'] === generation], [NOTES, false]);
  });
});
