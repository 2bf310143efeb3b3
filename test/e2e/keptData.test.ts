import assert from 'node:assert/strict';
import { finishes, placeLastCopies, planNewRelease, useDataCluster } from '../support/data-cluster';
import { deleteLonghornVolume, stopUser } from '../support/disk-storage';
import { cordoned, dataDisk, editStack, generations, rollAt } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertBlocked } from '../support/lab-suite';
import { placeOnlyCopy, replicasByNode } from '../support/linstor-replicas';
import { testSharedProxmox } from './cases/sharedProxmox';

const BASE = 162;

/** Each test continues with the cluster of the previous one. */
describe('a replacement that would lose data', () => {
  const engine = useDataCluster(BASE);

  /** With `prox-ops up`, a policy would refuse a pool that does not exist. */
  async function applyStoragePool(pool: string): Promise<void> {
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:linstor', 'storagePool'], pool));
    await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
  }

  it('returns a node to service if Proxmox refuses to delete its VM after the shutdown', async () => {
    const node = 'k8s-work-2';
    const { byHand } = engine.lab.parts.proxmox;
    const [before, { volid }] = [generations(engine), dataDisk(engine, node)];
    const { vmid } = engine.lab.status().vms.find(({ name }) => name === node) ?? assert.fail();
    const stop = engine.lab.world.events.on('vm.stopped', () => byHand.edit(vmid, { protection: '1' }));
    const roll = await engine.proxOps('roll', '--yes', '--replace', node).finally(stop);
    assert.match(roll.output, /protection mode enabled/);
    await engine.exits(0, 'abort');
    byHand.edit(vmid, { protection: undefined });
    assert.deepEqual([generations(engine), dataDisk(engine, node).volid], [before, volid]);
    assert.equal(await cordoned(engine, node), false);
    await engine.exits(0, 'health');
  });

  // It replaces the node that was just returned to service.
  testSharedProxmox(engine);

  describe('with storage that is wrong', () => {
    it('I9 keeps the last copy of a volume when the stack file names a storage pool that does not exist', async () => {
      const node = 'k8s-work-3';
      await placeOnlyCopy(BASE, 'albums', node);
      await applyStoragePool('lvm-thik');
      const before = generations(engine);
      const stay = planNewRelease(engine, node);
      // LINSTOR cannot move the replica and only logs a warning.
      engine.lab.faults.set('evacuation-no-capacity');
      assert.match(await engine.pulumiFails('up', '--yes'), /lvm-thik/);
      assert.match(await engine.exits(2, 'roll', '--yes', '--nodes', node), /lvm-thik/);
      engine.lab.faults.clear('evacuation-no-capacity');
      assert.deepEqual(generations(engine), before);
      assert.ok((await replicasByNode(BASE)).get(node)?.includes('albums'));
      await assertInvariants(engine);
      stay();
      await applyStoragePool('lvm-thick');
    });

    it('stops before the drain if the holder of a data disk was deleted by hand, or a snapshot includes the disk', async () => {
      const node = 'k8s-work-3';
      planNewRelease(engine, node);
      const [before, { volid }] = [generations(engine), dataDisk(engine, node)];
      const { site, byHand } = engine.lab.parts.proxmox;
      const holder = site.vms.all().find(({ config }) => config['unused0'] === volid) ?? assert.fail();
      const user = site.vms.all().find(({ config }) => config['name'] === node) ?? assert.fail();
      const refused = async (found: RegExp): Promise<void> => {
        const text = await assertBlocked(engine, 'data-disk-not-transferable', 'roll', '--yes', '--nodes', node);
        assert.ok(found.test(text) && text.includes(volid), text);
        assert.deepEqual([generations(engine), await cordoned(engine, node)], [before, false]);
      };
      byHand.snapshot(user.vmid, 'before-upgrade');
      await refused(/qm delsnapshot \d+ before-upgrade/);
      byHand.snapshot(user.vmid);
      const { name = '', tags = '' } = holder.config;
      byHand.remove(holder.vmid, { keepDisks: true });
      await refused(/qm disk rescan --vmid/);
      // The next test replaces the node with this holder.
      byHand.create({ name, vmid: holder.vmid, host: holder.host, options: { tags, protection: '1' } });
      byHand.edit(holder.vmid, { unused0: volid });
    });

    it('leaves the node cordoned while its new machine finds the data of another disk', async () => {
      const node = 'k8s-work-3';
      const { volid, content } = dataDisk(engine, node);
      const { site, byHand } = engine.lab.parts.proxmox;
      const holder = site.vms.all().find(({ config }) => config['unused0'] === volid) ?? assert.fail();
      const volume = site.volumes.get(volid, holder.host);
      const { finished } = await rollAt(engine, node, 'create VM');
      volume.content = { state: { ...content.state, partitionTable: 'of another disk' } };
      const { code, output } = await finished;
      assert.equal(code, 4, output);
      assert.ok(output.includes(volid), output);
      assert.equal(await cordoned(engine, node), true);
      volume.content = content;
      const { vmid } = engine.lab.status().vms.find(({ name }) => name === node) ?? assert.fail();
      byHand.stop(vmid);
      await finishes(engine, node);
    });

    it('replaces a node once the stack file gives its last copies up', async () => {
      await placeLastCopies(engine, 'k8s-work-1');
      planNewRelease(engine, 'k8s-work-1');
      const expendable = ['default/photos', 'default/pvc-single'];
      editStack(engine, (document) => {
        document.setIn(['config', 'prox-ops:rollout', 'expendableVolumes'], document.createNode(expendable));
      });
      await stopUser(engine, 'pvc-single');
      for (const volume of [...expendable, 'longhorn-system/pvc-single']) engine.lab.monitor.allowLoss(volume);
      const found = await assertBlocked(engine, 'lost-volume-in-the-way', 'roll', '--yes', '--nodes', 'k8s-work-1');
      assert.match(found, /default\/pvc-single/);
      await deleteLonghornVolume(engine, 'pvc-single');
      await finishes(engine, 'k8s-work-1');
    });
  });
});
