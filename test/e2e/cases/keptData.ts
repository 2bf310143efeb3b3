import assert from 'node:assert/strict';
import { placeLastCopies } from '../../support/data-cluster';
import { deleteLonghornVolume, stopUser } from '../../support/disk-storage';
import { cordoned, dataDisk, generations, runUntil, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertBlocked } from '../../support/lab-suite';
import { QUICK_ROLL } from '../../support/rollout-cluster';
import { phaseOf } from '../../support/run-events';

const NODE = 'k8s-work-1';
const EXPENDABLE = ['default/photos', 'default/pvc-single'];

/** Needs k8s-work-1 to k8s-work-3 with data disks. Replaces the first, and leaves Longhorn and a pod without its data. */
export function testKeptData(engine: EngineLab): void {
  describe('a node whose last copies of two volumes the stack file calls expendable', () => {
    it('is not replaced while the Longhorn volume exists', async () => {
      await placeLastCopies(engine, NODE);
      setKey(
        engine,
        'rollout.expendableVolumes',
        EXPENDABLE.map((name) => `${name}@*`),
      );
      await stopUser(engine, 'pvc-single');
      for (const volume of [...EXPENDABLE, 'longhorn-system/pvc-single']) engine.lab.monitor.allowLoss(volume);
      const found = await assertBlocked(engine, 'lost-volume-in-the-way', ...QUICK_ROLL, '--replace', NODE);
      assert.match(found, /default\/pvc-single/);
      await deleteLonghornVolume(engine, 'pvc-single');
    });

    it('is then replaced, and stays cordoned while its new machine finds the data of another disk', async () => {
      const { site, byHand } = engine.lab.parts.proxmox;
      const [before, { volid, content }] = [generations(engine), dataDisk(engine, NODE)];
      const holder = site.vms.all().find(({ config }) => config['unused0'] === volid) ?? assert.fail();
      // A holder that a person has created again must do, too.
      const { name = '', tags = '' } = holder.config;
      byHand.remove(holder.vmid, { keepDisks: true });
      byHand.create({ name, vmid: holder.vmid, host: holder.host, options: { tags, protection: '1' } });
      byHand.edit(holder.vmid, { unused0: volid });

      const flags = ['--set', 'rollout.nodeReadyTimeout=60', '--set', 'rollout.rollback=manual', '--replace', NODE];
      const { finished } = await runUntil(engine, phaseOf(NODE, 'create VM'), ...QUICK_ROLL, ...flags);
      const volume = site.volumes.get(volid, holder.host);
      volume.content = { state: { ...content.state, partitionTable: 'of another disk' } };
      const { code, output } = await finished;
      assert.equal(code, 4, output);
      assert.ok(output.includes(volid), output);
      assert.equal(await cordoned(engine, NODE), true);

      volume.content = content;
      byHand.stop(engine.lab.status().vms.find((vm) => vm.name === NODE)?.vmid ?? assert.fail());
      await engine.exits(0, ...QUICK_ROLL, '--nodes', NODE);
      assert.notEqual(generations(engine)[NODE], before[NODE]);
      assert.equal(await cordoned(engine, NODE), false);
      await assertInvariants(engine);
    });
  });
}
