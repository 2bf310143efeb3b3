import assert from 'node:assert/strict';
import { dataCluster, finishes, placeLastCopies, planNewRelease, pulumiSucceeds } from '../support/data-cluster';
import { deleteLonghornVolume, stopUser } from '../support/disk-storage';
import { cordoned, dataDisk, editStack, generations, rollAt } from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { placeOnlyCopy, replicasByNode } from '../support/linstor-replicas';

const BASE = 162;

/** Each test continues with the cluster of the previous one. */
describe('a replacement that would lose data', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await dataCluster(BASE);
  });

  after(() => engine?.close());

  /** With `prox-ops up`, a policy would refuse a pool that does not exist. */
  async function applyStoragePool(pool: string): Promise<void> {
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:linstor', 'storagePool'], pool));
    await pulumiSucceeds(engine, 'up', '--yes', '--skip-preview');
  }

  it('I9 keeps the last copy of a volume when the stack file names a storage pool that does not exist', async () => {
    const node = 'k8s-work-3';
    await placeOnlyCopy(BASE, 'albums', node);
    await applyStoragePool('lvm-thik');
    const before = generations(engine);
    const stay = planNewRelease(engine, node);
    // LINSTOR cannot move the replica and only logs a warning.
    engine.lab.faults.set('evacuation-no-capacity');
    for (const run of [await engine.pulumi(['up', '--yes']), await engine.proxOps('roll', '--yes', '--nodes', node)]) {
      assert.notEqual(run.code, 0, run.output);
      assert.match(run.output, /no satellite has the storage pool lvm-thik/);
    }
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
      const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
      assert.equal(roll.code, 2, roll.output);
      assert.match(roll.output, found);
      assert.ok(roll.output.includes(volid), roll.output);
      assert.deepEqual([generations(engine), await cordoned(engine, node)], [before, false]);
    };
    byHand.snapshot(user.vmid, 'before-upgrade');
    await refused(/qm delsnapshot \d+ before-upgrade/);
    byHand.snapshot(user.vmid);
    const { name = '', tags = '' } = holder.config;
    byHand.remove(holder.vmid, { keepDisks: true });
    await refused(/that keeps it does not exist.*qm disk rescan --vmid/s);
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
    const stopped = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1');
    assert.equal(stopped.code, 2, stopped.output);
    assert.match(stopped.output, /while the lost volume default\/pvc-single .* exists/);
    await deleteLonghornVolume(engine, 'pvc-single');
    await finishes(engine, 'k8s-work-1');
  });
});
