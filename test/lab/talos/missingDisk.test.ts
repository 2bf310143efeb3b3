import assert from 'node:assert/strict';
import { Site } from './site.js';

describe('talos: the fault data-disk-missing', () => {
  let site: Site;
  before(async () => {
    site = await Site.open();
    await site.cluster();
  });
  after(() => site?.close());

  it('hides the data disk of a node until it is cleared', async () => {
    const disks = async () => (await site.ok('get', 'disks', '-n', site.address(4))).stdout;
    site.world.faults.set('data-disk-missing', 'worker-1');
    assert.deepEqual((await disks()).match(/sd[a-z](?= +\d+ )/g), ['sda']);
    site.world.faults.clear('data-disk-missing', 'worker-1');
    assert.match(await disks(), /sdb .*215 GB/);
  });
});
