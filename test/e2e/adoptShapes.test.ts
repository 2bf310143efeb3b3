import assert from 'node:assert/strict';
import { generations } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { PUBLIC_CLUSTERS, type PublicCluster } from '../support/public-clusters';
import { adoptUnnoticed, assertNothingToDo, inLab } from '../support/public-lab';

/* Sidero's guide is in adoptIso, and the cluster with LINSTOR in adoptLinstor. */
const { cloudInit, bond, staticByName, dashboard, appliance, module: fromModule } = PUBLIC_CLUSTERS;

describe('common kinds of cluster', function () {
  this.timeout(20 * 60_000);
  let lab: HandmadeLab;

  function adopts(name: string, kind: PublicCluster, more = (): void => undefined): void {
    describe(name, () => {
      before(async () => void (lab = await HandmadeLab.start(142, inLab(kind))));
      after(() => lab?.engine.close());
      it('is adopted without a restart, and then has an empty plan', () => adoptUnnoticed(lab));
      more();
    });
  }

  for (const [name, kind] of Object.entries({ cloudInit, bond, staticByName, dashboard, appliance }))
    adopts(name, kind);

  adopts('module', fromModule, () => {
    const [WORKER, VM_ID] = ['talos-w1', 104];
    const dataDisks = () => lab.engine.lab.parts.proxmox.hardware(VM_ID)?.disks.slice(1) ?? [];
    const options = () => {
      const { config } = lab.engine.lab.parts.proxmox.site.vms.find(VM_ID) ?? assert.fail();
      return ['virtio1', 'sata1'].map((key) => config[key]?.match(/\b(serial=\w+|cache=write\w+|ssd=1|discard=on)/g));
    };

    it('returns a worker to service whose VM cannot be deleted, and then has an empty plan', async () => {
      const { world, parts } = lab.engine.lab;
      const { config } = parts.proxmox.site.vms.find(VM_ID) ?? assert.fail();
      const before = generations(lab.engine);
      const stop = world.events.subscribe((event) => {
        if (event.type === 'vm.stopped' && event.vmid === VM_ID) config['protection'] = '1';
      });
      await lab.proxOps(4, 'roll', '--yes', '--replace', WORKER, ...QUICK).finally(stop);
      delete config['protection'];
      await lab.proxOps(0, 'abort', '--yes');
      assert.deepEqual([generations(lab.engine), dataDisks().length], [before, 2]);
      await assertNothingToDo(lab);
    });

    it("gives a worker's next VM its disks on VirtIO and SATA, with their data, serial numbers and options", async () => {
      const before = generations(lab.engine);
      for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
      lab.watch();
      const output = await lab.proxOps(0, 'roll', '--yes', '--replace', WORKER, ...QUICK);
      assert.match(output, /its data disk has the same contents as before/);
      assert.notEqual(generations(lab.engine)[WORKER], before[WORKER]);
      const kept = Object.fromEntries(dataDisks().map(({ slot, content }) => [slot, content.state['photos']]));
      assert.deepEqual(kept, { virtio1: 'virtio1', sata1: 'sata1' });
      assert.deepEqual(options(), [['discard=on'], ['cache=writeback', 'serial=photos', 'ssd=1']]);
      const refreshed = await lab.engine.pulumi(['refresh', '--yes']);
      assert.equal(refreshed.code, 0, refreshed.output);
      await assertNothingToDo(lab);
      await assertInvariants(lab.engine);
    });
  });
});
