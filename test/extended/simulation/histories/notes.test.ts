import assert from 'node:assert/strict';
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
});
