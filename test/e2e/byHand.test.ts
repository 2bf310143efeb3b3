import assert from 'node:assert/strict';
import { LabHistory } from '../support/labHistory';
import { testOwnedDisk } from './cases/ownedDisk';
import { testRefresh } from './cases/refresh';
import { testWrongDiff } from './cases/wrongDiff';

/** Run it with PROX_OPS_TEST_PLUGINS=installed, too: what a killed update or a refresh leaves in the state depends on the plugin. */
describe('a cluster whose owner also works in Proxmox', function () {
  this.timeout(30 * 60_000);
  let site: LabHistory;

  before(async () => {
    site = await LabHistory.start('current', 237);
    // This marks the data disks, and each later call checks the marks.
    assert.deepEqual(site.violations(), []);
  });
  afterEach(() => assert.deepEqual(site.violations(), []));
  after(() => site?.cluster.engine.close());

  testOwnedDisk(() => site);
  testWrongDiff(() => site);
  testRefresh(() => site);
});
