import assert from 'node:assert/strict';
import { readDetails } from '../../../../operations/src/clients/proxmox/details';
import { readSite, reservesDisks } from '../../../../operations/src/clients/proxmox/inventory';
import { Lab } from '../../../lab/proxmox/harness';
import { proxmoxOf } from '../../vm/inLab';

describe('ZFS storages', () => {
  let lab: Lab;
  before(async () => {
    lab = await Lab.start();
    await lab.ok('POST', 'storage', { storage: 'tank', type: 'zfspool', pool: 'tank' });
    await lab.ok('POST', 'storage', { storage: 'local-zfs', type: 'zfspool', pool: 'rpool/data', sparse: 1 });
    await lab.ok('POST', 'storage', { storage: 'off', type: 'zfspool', pool: 'off', sparse: 0 });
  });
  after(() => lab.close());

  it('reserve their disks unless they are sparse, for a plan and for init', async () => {
    const api = proxmoxOf(lab).writer;
    const site = await readSite(api);
    const [host] = (await readDetails(api, site)).hosts;
    for (const storages of [site.storages, host?.storages ?? []])
      assert.deepEqual([...new Set(storages.filter(reservesDisks).map(({ name }) => name))].sort(), ['off', 'tank']);
  });

  it('refuse a disk that is too large in the lab, unless they are sparse', () => {
    const allocate = (storage: string): unknown =>
      lab.cluster.site.volumes.allocate({ storage, host: 'odin', vmid: 700, bytes: 2 ** 43 });
    assert.throws(() => allocate('tank'), /out of space/);
    allocate('local-zfs');
  });
});
