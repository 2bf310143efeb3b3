import assert from 'node:assert/strict';
import { edited } from './edits';
import { ProxmoxHistory } from './proxmoxHistory';

describe('notes of a VM that pulumi refresh has read', () => {
  it('are no change in a plan, and hide no new release', async () => {
    const site = await ProxmoxHistory.start({ system: 'ceph', data: 'ceph' });
    const planned = async () => (await site.plan())?.nodes.find(({ name }) => name === 'c1')?.action;
    await site.inProxmox(() => {
      const { config } = site.proxmox.site.vms.find(101)!;
      config['description'] += '\n\nIn the cellar.';
    });
    await site.refresh();
    assert.deepEqual((await site.plan())?.nodes, []);
    site.text = edited(site.text, [{ key: 'releases.a.talos', value: 'v1.12.5' }]);
    assert.equal(await planned(), 'upgrade');
  });
});
