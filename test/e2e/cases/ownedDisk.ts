import assert from 'node:assert/strict';
import type { WorldEvent } from '../../../lab/world/events';
import { StackView } from '../../simulation/histories/edits';
import { killAtEvent } from '../../support/engine-cluster';
import type { LabHistory } from '../../support/labHistory';
import { QUICK_ROLL } from '../../support/rollout-cluster';

const NODE = 'lab-work-1';

const CUTS: Record<string, (event: WorldEvent) => boolean> = {
  'after the shutdown, while the VM still has the disk': (event) => event.type === 'vm.stopped' && event.name === NODE,
  'after the holder has got the disk': (event) => event.type === 'proxmox.task' && event.task === 'qmmove',
  'after the deletion of the VM': (event) => event.type === 'vm.deleted' && event.name === NODE,
  'at the start of the next VM': (event) => event.type === 'vm.started' && event.name === NODE,
};

/**
 * Each test continues the replacement of the previous one, and the suite checks the data after each.
 * Needs a cluster on Ceph that matches its stack file. Leaves lab-work-1 on another host, with a local data disk.
 */
export function testOwnedDisk(siteOf: () => LabHistory): void {
  describe('a migrated VM that owns its data disk', function () {
    this.bail(true);
    let site: LabHistory;
    let expected: { vmid: number; host: string; generation: number };

    const vm = () => site.cluster.engine.lab.status().vms.find(({ name }) => name === NODE) ?? assert.fail('no VM');

    before(async () => {
      site = siteOf();
      const { vmid, host: home } = vm();
      const host = new StackView(site.text).hosts.find((one) => one !== home) ?? assert.fail('no other host');
      // Proxmox names the moved disk after the VM that uses it.
      await site.cluster.engine.lab.parts.proxmox.console.run(
        `qm disk move ${vmid} scsi1 local-lvm --delete`.split(' '),
      );
      await site.byHand(NODE, { what: 'migrate', host });
      site.cluster.set(['nodes', NODE, 'host'], host);
      const { generation, dataDisk } = site.cluster.vm(NODE);
      assert.match(dataDisk.volid, new RegExp(`^local-lvm:vm-${vmid}-`));
      expected = { vmid, host, generation };
    });

    it('needs only a restart, because the holder can get the disk only while the VM is off', async () =>
      assert.deepEqual(
        (await site.plan())?.nodes.map(({ action }) => action),
        ['restart'],
      ));

    for (const [index, [when, isCut]] of Object.entries(CUTS).entries())
      it(`keeps the data if its replacement is killed ${when}`, () => {
        const run = site.cluster.begin(...QUICK_ROLL, ...(index === 0 ? ['--replace', NODE] : []));
        return killAtEvent(site.cluster.engine, run, isCut);
      });

    it('is then replaced on its new host, and a holder owns the disk', async () => {
      await site.cluster.succeeds('roll', '--yes');
      const { generation, dataDisk } = site.cluster.vm(NODE);
      assert.notEqual(generation, expected.generation);
      assert.equal(vm().host, expected.host);
      assert.match(dataDisk.volid, new RegExp(`^local-lvm:vm-${1_000_000 + expected.vmid}-`));
      const { nodes, blockers } = (await site.plan()) ?? assert.fail('no plan');
      assert.deepEqual([nodes, blockers, (await site.status()).differences], [[], [], []]);
    });
  });
}
