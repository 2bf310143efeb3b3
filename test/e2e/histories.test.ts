import assert from 'node:assert/strict';
import { RELEASES } from '../compat/releases';
import { historyOf } from '../simulation/histories/draw';
import { edited } from '../simulation/histories/edits';
import { Owner } from '../simulation/histories/owner';
import { LabHistory } from '../support/labHistory';

/** `PROX_OPS_HISTORY=SEED,STEPS[,CONTROL_PLANES[,current]]` lives through another history. */
const [seed = '1', steps = '4', controlPlanes = '1', builtBy] = process.env['PROX_OPS_HISTORY']?.split(',') ?? [];

describe(`the history ${seed}, on a cluster that ${builtBy ? 'this' : 'the last'} release has built`, function () {
  this.bail(true);
  let site: LabHistory;
  let owner: Owner;
  let story: string[] = [];

  before(async () => {
    site = await LabHistory.start(builtBy ? 'current' : 'earlier', 233, Number(controlPlanes));
    owner = new Owner(site, (line) => story.push(line));
  });
  afterEach(() => {
    for (const line of story.slice(1)) console.log(`        ${line}`);
    story = [];
  });
  after(() => site?.cluster.engine.close());

  // `Owner` asserts I13 to I15 in each step.
  for (const [index, step] of historyOf(Number(seed), Number(steps), true).entries())
    it(`reaches no dead end in step ${index + 1}: ${step.does}`, () => owner.take(step));

  it('ends with a cluster that passes verify', async () => {
    // As verify advises: it wants a snapshot of etcd, and a backup job for the data disks.
    await site.cluster.succeeds('snapshot');
    const { lab } = site.cluster.engine;
    const vmid = lab
      .status()
      .vms.map((vm) => vm.vmid)
      .join(',');
    lab.parts.proxmox.site.memberships.backup = [{ id: 'nightly', vmid }];
    await site.cluster.succeeds('verify');
    assert.deepEqual(site.violations(), []);
  });
});

if (!process.env['PROX_OPS_HISTORY'])
  describe('a cluster that release 0.5.0 has built', function () {
    this.bail(true);
    let site: LabHistory;

    before(async () => (site = await LabHistory.start('earlier', 233, 1, RELEASES['0.5.0'])));
    after(() => site?.cluster.engine.close());

    const earlier = async (...args: string[]) => {
      site.cluster.install('earlier');
      return site.cluster.proxOps(...args).finally(() => site.cluster.install('current'));
    };

    it('is stuck with that release after a removed worker, two releases and a new extension', async () => {
      site.text = edited(site.text, [{ key: 'nodes.lab-work-2', value: undefined }]);
      await earlier('release', 'v1.12.5');
      assert.match((await earlier('roll', '--yes')).output, /lab-work-2-\w+'\s+will be destroyed/);
      site.cluster.set(['talos', 'extensions', 'standard'], ['siderolabs/iscsi-tools', 'siderolabs/qemu-guest-agent']);
      await earlier('release', 'v1.12.6');
      assert.match((await earlier('roll', '--yes')).output, /could not be prepared[^]*will be destroyed/);
    });

    it('gets out with a plain roll', async () => {
      await site.cluster.succeeds('roll', '--yes');
      assert.deepEqual((await site.status()).differences, []);
      assert.deepEqual(
        Object.entries(await site.nodes()).map(([name, { talos }]) => `${name} ${talos}`),
        ['lab-ctrl-1 v1.12.6', 'lab-work-1 v1.12.6'],
      );
    });
  });
