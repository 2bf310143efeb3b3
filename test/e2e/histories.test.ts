import assert from 'node:assert/strict';
import { RELEASES } from '../compat/releases';
import { historyOf, type Step } from '../simulation/histories/draw';
import { edited, StackView } from '../simulation/histories/edits';
import { Owner } from '../simulation/histories/owner';
import { LabHistory } from '../support/labHistory';
import { testEarlierRollouts } from './cases/earlierRollouts';

/** `PROX_OPS_HISTORY=SEED,STEPS[,CONTROL_PLANES[,current]]` lives through a drawn history instead. */
const [seed, steps = '4', controlPlanes = '1', builtBy] = process.env['PROX_OPS_HISTORY']?.split(',') ?? [];
const EXTENSIONS = ['siderolabs/iscsi-tools', 'siderolabs/qemu-guest-agent'];

let site: LabHistory;

function useSite(...how: Parameters<typeof LabHistory.start>): void {
  before(async () => (site = await LabHistory.start(...how)));
  after(() => site?.cluster.engine.close());
}

function testHistory(history: Step[]): void {
  let owner: Owner;
  let story: string[] = [];

  before(() => (owner = new Owner(site, (line) => story.push(line))));
  afterEach(() => {
    for (const line of story.slice(1)) console.log(`        ${line}`);
    story = [];
  });

  // `Owner` asserts I13 to I15 in each step.
  for (const [index, step] of history.entries())
    it(`reaches no dead end in step ${index + 1}: ${step.does}`, () => owner.take(step));

  it('ends with a cluster that passes verify', async () => {
    // As verify advises: it wants a snapshot of etcd, a copy of the keys, and a backup job for the data disks.
    await site.cluster.succeeds('snapshot');
    await site.cluster.succeeds('secrets', 'export', 'for-verify.yaml');
    const { lab } = site.cluster.engine;
    const vmid = lab
      .status()
      .vms.map((vm) => vm.vmid)
      .join(',');
    lab.parts.proxmox.site.memberships.backup = [{ id: 'nightly', vmid }];
    await site.cluster.succeeds('verify');
    assert.deepEqual(site.violations(), []);
  });
}

if (seed)
  describe(`the history ${seed}, on a cluster that ${builtBy ? 'this' : 'the last'} release has built`, function () {
    this.bail(true);
    useSite(builtBy ? 'current' : 'earlier', 233, Number(controlPlanes));
    testHistory(historyOf(Number(seed), Number(steps), true));
  });
else
  describe('a cluster that release 0.6.0 has built', function () {
    this.timeout(1_200_000);
    useSite('earlier', 233, 1, RELEASES['0.6.0']);

    describe('and rolled', () => testEarlierRollouts(() => site));

    describe('after a removed worker, releases in both slots and a new extension', () => {
      let holder: number;

      before(() => {
        holder = 1_000_000 + new StackView(site.text).nodes['lab-work-2']!.vmId;
        site.text = edited(site.text, [
          { key: 'nodes.lab-work-2', value: undefined },
          { key: 'releases.b', value: { talos: 'v1.12.5', kubernetes: 'v1.34.1' } },
          { key: 'releases.a.talos', value: 'v1.12.6' },
          { key: 'talos.extensions.standard', value: EXTENSIONS },
        ]);
      });

      testHistory([
        { does: 'killed run', seed: 613883269 },
        { does: 'whole run', seed: 1 },
        { does: 'by hand', what: 'migrate', seed: 914391992 },
        { does: 'settle', seed: 1413322650 },
      ]);

      it('has kept the moved data disk of that worker', () => {
        const { vms, volumes } = site.cluster.engine.lab.parts.proxmox.site;
        const { host, config } = vms.find(holder) ?? assert.fail('no holder');
        assert.equal(volumes.get(String(config['unused0']), host).content.state['photos'], 'lab-work-2');
      });
    });
  });
