import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyOf, NODE_POOL } from '../../../lab/linstor/model/state';
import { seedResources } from '../../../lab/linstor/seed';
import type { WorldEvent } from '../../../lab/world/events';
import { dataDisk, generations, killAtEvent, registered, setKey } from '../../support/engine-cluster';
import { type HandmadeLab, QUICK } from '../../support/handmade-lab';
import { assertInvariants } from '../../support/invariants';
import { adoptUnnoticed, assertHeld, assertNothingToDo, destroyWithoutLoss } from '../../support/public-lab';

const VOLUME = 'pvc-photos';
const [W0, W1] = [102, 103];

/** Needs c0, and the LINSTOR nodes w0 and w1, not yet adopted. Each test continues with the cluster, and the last destroys it. */
export function testAdoptedLinstor(lab: HandmadeLab): void {
  const ROLL = ['roll', '--yes', ...QUICK];
  const parts = () => lab.engine.lab.parts;
  const linstor = () => parts().linstor.model.cluster;
  const hasPool = (node: string) => linstor().node(node)?.pools.has(keyOf(NODE_POOL)) === true;

  /** Runs `roll` with this value of `proxmox.backupDataDisks`, which must reach w0 without a restart. */
  async function rollWithBackups(value: false | undefined): Promise<void> {
    const before = lab.bootId('w0');
    setKey(lab.engine, 'proxmox.backupDataDisks', value);
    await lab.proxOps(0, ...ROLL);
    assert.equal(String(lab.vm(W0)['scsi1']).includes('backup=0'), value === false);
    assert.equal(lab.bootId('w0'), before);
  }

  before(async () => {
    while (!['w0', 'w1'].every(hasPool)) await sleep(200);
    seedResources(parts().linstor, [{ name: VOLUME, sizeGib: 10, placeCount: 1, nodes: ['w0'] }]);
    for (const node of ['w0', 'w1']) dataDisk(lab.engine, node).content.state['photos'] = node;
  });

  it('is adopted without a restart, and then has an empty plan', async () => {
    await adoptUnnoticed(lab, ['--linstor-url', lab.engine.lab.world.network.linstorUrl]);
    lab.watch();
  });

  it("gives a removed worker's disk to its holder, where orphans finds it, and takes the other out of the backups", async () => {
    setKey(lab.engine, 'nodes.w1', undefined);
    await rollWithBackups(false);
    const volume = assertHeld(lab, 'w1', W1);
    const { output } = await lab.engine.proxOps('orphans');
    assert.ok(output.includes(volume), output);
  });

  describe('in the first replacement of its only LINSTOR node, which has the only replica,', () => {
    let adopted: number | undefined;
    before(() => void (adopted = generations(lab.engine)['w0']));

    const killRoll = (isCut: (event: WorldEvent) => boolean, ...flags: string[]) =>
      killAtEvent(lab.engine, lab.engine.begin(...ROLL, ...flags), isCut);

    it('is killed after the shutdown', () =>
      killRoll((event) => event.type === 'vm.stopped' && event.name === 'w0', '--replace', 'w0'));

    it('resumes, and is killed after the holder has got the disk', () =>
      killRoll((event) => event.type === 'proxmox.task' && event.task === 'qmmove'));

    it('resumes, and is killed after the deletion of the VM', () =>
      killRoll((event) => event.type === 'vm.deleted' && event.name === 'w0'));

    it('resumes, and gives the next VM the extensions, and the disk with the replica', async () => {
      await lab.proxOps(0, ...ROLL);
      assert.notEqual(generations(lab.engine)['w0'], adopted);
      assert.deepEqual(parts().talos.byNode('w0')?.extensions, lab.spec.nodes[1]?.extensions);
      assert.equal(dataDisk(lab.engine, 'w0').content.state['photos'], 'w0');
      assert.deepEqual([...(linstor().definition(VOLUME)?.replicas.keys() ?? [])], [keyOf('w0')]);
    });
  });

  describe('after that', () => {
    it('gets a new worker of one line with a pool like the other, and has its disks in the backups again', async () => {
      const address = lab.engine.lab.world.network.map('10.20.67.9');
      setKey(lab.engine, 'nodes.w2', { role: 'worker', host: 'baldar', vmId: 109, address });
      await rollWithBackups(undefined);
      assert.deepEqual([await registered(lab.engine), hasPool('w2')], [['c0', 'w0', 'w2'], true]);
      await assertNothingToDo(lab);
      await assertInvariants(lab.engine);
    });

    it('keeps the disks of both adopted workers through destroy', async () => {
      await destroyWithoutLoss(lab);
      assertHeld(lab, 'w0', W0);
      assertHeld(lab, 'w1', W1);
    });
  });
}
