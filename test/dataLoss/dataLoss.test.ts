import assert from 'node:assert/strict';
import { join } from 'node:path';
import { deleteLonghornVolume, localVolume, longhorn, longhornVolume, stopUser } from '../support/disk-storage';
import { cordoned, dataDisk, editStack, generations, powerCut, rollAt, talosVersions } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';
import { placeOnlyCopy, replicasByNode } from '../support/linstor-replicas';

const BASE = 163;
const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
const NEW = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };
const TEARDOWN = { PROX_OPS_TEARDOWN: 'prox-ops' };

/** Each test continues with the cluster of the previous one. */
describe('the guards against data loss, on the real engine', () => {
  let engine: EngineLab;

  before(async () => {
    const rollout = { healthPasses: 1, nodeReadyTimeout: 60, rollback: 'manual', strategy: 'replace' };
    engine = await EngineLab.start({ base: BASE, nodes: NODES, rollout });
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:releases', 'b'], document.createNode(NEW)));
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
  });

  after(() => engine?.close());

  const moveTo = (node: string) =>
    editStack(engine, (document, nodes) => document.setIn([...nodes, node, 'release'], 'b'));
  const stay = (node: string) => editStack(engine, (document, nodes) => document.deleteIn([...nodes, node, 'release']));
  const stateFile = (name: string) => join(engine.project, `${name}.json`);

  async function pulumi(...args: string[]): Promise<void> {
    const { code, output } = await engine.pulumi(args);
    assert.equal(code, 0, output);
  }

  /** With `prox-ops up`, a policy would refuse a pool that does not exist. */
  async function applyStoragePool(pool: string): Promise<void> {
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:linstor', 'storagePool'], pool));
    await pulumi('up', '--yes', '--skip-preview');
  }

  async function finishes(node: string): Promise<void> {
    const roll = await engine.proxOps('roll', '--yes', '--nodes', node);
    assert.equal(roll.code, 0, roll.output);
    assert.deepEqual([talosVersions(engine)[node], await cordoned(engine, node)], [NEW.talos, false]);
    await assertInvariants(engine);
  }

  it('refuses every update while the variable of a destroy is set, and every destroy without it', async () => {
    const before = generations(engine);
    moveTo('k8s-work-2');
    for (const command of [['roll', '--yes'], ['up']]) {
      const refused = await engine.proxOpsWith(TEARDOWN, ...command);
      assert.equal(refused.code, 2, refused.output);
      assert.match(refused.output, /PROX_OPS_TEARDOWN=prox-ops is set.*Next: unset PROX_OPS_TEARDOWN/);
    }
    const bare = await engine.pulumi(['up', '--yes', '--skip-preview'], TEARDOWN);
    assert.notEqual(bare.code, 0, bare.output);
    assert.match(bare.output, /PROX_OPS_TEARDOWN=prox-ops is set/);
    const destroy = await engine.pulumi(['destroy', '--yes', '--skip-preview', '--exclude-protected']);
    assert.notEqual(destroy.code, 0, destroy.output);
    assert.match(destroy.output, /No node was changed\..*prox-ops destroy/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
    stay('k8s-work-2');
  });

  it('I9 keeps the last copy of a volume when the stack file names a storage pool that does not exist', async () => {
    const node = 'k8s-work-3';
    await placeOnlyCopy(BASE, 'albums', node);
    await applyStoragePool('lvm-thik');
    const before = generations(engine);
    moveTo(node);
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
    stay(node);
    await applyStoragePool('lvm-thick');
  });

  it('keeps a data disk when the run is killed at each step between detach and attach', async () => {
    const node = 'k8s-work-2';
    const { volid, content } = dataDisk(engine, node);
    content.state['photos'] = `of ${node}`;
    moveTo(node);
    // The first phase ends with the shutdown of the old VM, the last one attaches the disk to the new one.
    for (const phase of ['last check', 'delete VM', 'create VM'] as const) {
      const { driver, finished } = await rollAt(engine, node, phase);
      powerCut(driver);
      await finished;
    }
    await pulumi('stack', 'export', '--file', stateFile('half-made'));
    await finishes(node);
    const after = dataDisk(engine, node);
    assert.deepEqual([after.volid, after.content.state['photos']], [volid, `of ${node}`]);
  });

  it('does not remove a running node that an older state has as half made', async () => {
    const before = generations(engine);
    await pulumi('stack', 'export', '--file', stateFile('newest'));
    await pulumi('stack', 'import', '--file', stateFile('half-made'));
    const roll = await engine.proxOps('roll', '--yes');
    await pulumi('stack', 'import', '--file', stateFile('newest'));
    assert.equal(roll.code, 2, roll.output);
    assert.match(roll.output, /VM 8005 \(k8s-work-2\): expected a half-made VM[^]*found: it is running/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('stops before the drain if the holder of a data disk was deleted by hand, or a snapshot includes the disk', async () => {
    const node = 'k8s-work-3';
    moveTo(node);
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
    await refused(/no such VM.*qm disk rescan --vmid/s);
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
    await finishes(node);
  });

  it('refuses to delete the last copies of volumes: in the plan, in a roll and in a bare pulumi up', async () => {
    const node = 'k8s-work-1';
    await longhorn(engine, NODES.slice(1));
    await localVolume(engine, 'photos', node);
    await longhornVolume(engine, 'pvc-single', [node]);
    const before = generations(engine);
    moveTo(node);
    for (const command of [['plan'], ['roll', '--yes']]) {
      const { code, output } = await engine.proxOps(...command, '--nodes', node);
      assert.equal(code, 2, output);
      assert.match(output, /default\/photos/);
      assert.match(output, /default\/pvc-single/);
    }
    const up = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.notEqual(up.code, 0, up.output);
    assert.match(up.output, /another copy of every volume on k8s-work-1/);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, node), false);
    await assertInvariants(engine);
  });

  it('replaces the node once the stack file gives these volumes up', async () => {
    const expendable = ['default/photos', 'default/pvc-single'];
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:rollout', 'expendableVolumes'], document.createNode(expendable));
    });
    await stopUser(engine, 'pvc-single');
    for (const volume of [...expendable, 'longhorn-system/pvc-single']) engine.lab.monitor.allowLoss(volume);
    const stopped = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1');
    assert.equal(stopped.code, 2, stopped.output);
    assert.match(stopped.output, /default\/pvc-single[^]*lost volume exists/);
    await deleteLonghornVolume(engine, 'pvc-single');
    const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1');
    assert.equal(roll.code, 0, roll.output);
    assert.equal(talosVersions(engine)['k8s-work-1'], NEW.talos);
    await assertInvariants(engine);
  });

  it('does not destroy a foreign VM that has the id of a node', async () => {
    const node = 'k8s-work-2';
    engine.lab.faults.set('vm-id-reused', node);
    await new Promise((resolve) => setImmediate(resolve));
    const foreign = () => engine.lab.status().vms.find(({ vmid }) => vmid === 8005);
    const before = foreign();
    assert.notEqual(before?.name, node);
    const destroy = await engine.pulumi(['destroy', '--yes', '--skip-preview', '--exclude-protected'], TEARDOWN);
    assert.notEqual(destroy.code, 0, destroy.output);
    assert.match(destroy.output, /last check stopped\. Expected: VM 8005 named k8s-work-2/);
    assert.deepEqual(foreign(), before);
  });
});
