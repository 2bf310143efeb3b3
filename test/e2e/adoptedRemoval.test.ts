import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyOf, NODE_POOL } from '../../lab/linstor/model/state';
import { dataDisk, setKey } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { PUBLIC_CLUSTERS } from '../support/public-clusters';
import { inLab } from '../support/public-lab';

const WORKERS = { w0: 102, w1: 103 };

/**
 * The plugin deletes each VM with all disks that it owns, and its state still lists the data disk as one of them. Each test
 * continues with the cluster of the previous one. Run it with PROX_OPS_TEST_PLUGINS=installed, too.
 */
describe('the data disks of adopted VMs that are deleted for good', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let lab: HandmadeLab;

  const parts = () => lab.engine.lab.parts;
  const vm = (vmId: number) => parts().proxmox.site.vms.find(vmId);
  const hasPool = (node: string) => parts().linstor.model.cluster.node(node)?.pools.has(keyOf(NODE_POOL)) === true;

  before(async () => {
    const nodes = { c0: 'controlplane', w0: 'worker', w1: 'worker' } as const;
    lab = await HandmadeLab.start(244, inLab({ ...PUBLIC_CLUSTERS.linstor, nodes }));
    while (!Object.keys(WORKERS).every(hasPool)) await sleep(200);
    for (const node of Object.keys(WORKERS)) dataDisk(lab.engine, node).content.state['photos'] = node;
    await lab.adopt(0, '--linstor-url', lab.engine.lab.world.network.linstorUrl);
    await lab.proxOps(0, 'up');
    lab.watch();
  });
  after(() => lab?.engine.close());

  /** @returns the volume. */
  function assertHeld(node: keyof typeof WORKERS): string {
    assert.equal(vm(WORKERS[node]), undefined);
    const { config, host } = vm(1_000_000 + WORKERS[node]) ?? assert.fail(`${node} has no holder`);
    const volume = String(config['unused0']);
    const { content } = parts().proxmox.site.volumes.get(volume, host);
    assert.deepEqual([config['name'], config['protection'], content.state['photos']], [`${node}-data`, '1', node]);
    return volume;
  }

  it('leave and rejoin the backups without a restart', async () => {
    const boots = () => Object.keys(WORKERS).map((node) => parts().talos.byNode(node)?.bootId);
    const before = boots();
    for (const value of [false, undefined]) {
      setKey(lab.engine, 'proxmox.backupDataDisks', value);
      await lab.proxOps(0, 'up', '--yes');
      assert.equal(String(vm(WORKERS.w0)?.config['scsi1']).includes('backup=0'), value === false);
    }
    assert.deepEqual(boots(), before);
  });

  it('go to their holder before a removal, and orphans lists them', async () => {
    setKey(lab.engine, 'nodes.w1', undefined);
    await lab.proxOps(0, 'roll', '--yes', ...QUICK);
    const volume = assertHeld('w1');
    const { output } = await lab.engine.proxOps('orphans');
    assert.ok(output.includes(volume), output);
    await assertInvariants(lab.engine);
  });

  it('keep destroy from starting while a snapshot has one of them', async () => {
    const qm = (verb: string) => parts().proxmox.console.run(['qm', verb, String(WORKERS.w0), 'monday']);
    await qm('snapshot');
    assert.match(await lab.proxOps(2, 'destroy', '--yes'), /qm delsnapshot 102 monday/);
    assert.ok(vm(101) && vm(WORKERS.w0));
    await qm('delsnapshot');
  });

  it('go to their holder before destroy, which names it', async () => {
    assert.match(await lab.proxOps(0, 'destroy', '--yes'), /qm destroy 1000102/);
    assertHeld('w0');
    assertHeld('w1');
  });
});
