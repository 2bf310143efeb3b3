import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyOf, NODE_POOL } from '../../lab/linstor/model/state';
import { seedResources } from '../../lab/linstor/seed';
import type { WorldEvent } from '../../lab/world/events';
import { dataDisk, generations, killAtEvent } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { PUBLIC_CLUSTERS } from '../support/public-clusters';
import { assertNothingToDo, inLab } from '../support/public-lab';

/**
 * The disk has no holder yet, and the state lists it as a part of the VM. Each test continues the replacement of the previous one.
 * Run it with PROX_OPS_TEST_PLUGINS=installed, too.
 */
describe('the first replacement of an adopted VM whose data disk has the only replica', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let lab: HandmadeLab;
  let adopted: ReturnType<typeof generations>;

  const ROLL = ['roll', '--yes', ...QUICK];
  const linstor = () => lab.engine.lab.parts.linstor;

  before(async () => {
    lab = await HandmadeLab.start(242, inLab(PUBLIC_CLUSTERS.linstor));
    while (!linstor().model.cluster.node('w0')?.pools.has(keyOf(NODE_POOL))) await sleep(200);
    seedResources(linstor(), [{ name: 'pvc-photos', sizeGib: 10, placeCount: 1 }]);
    dataDisk(lab.engine, 'w0').content.state['photos'] = 'all';
    await lab.adopt(0, '--linstor-url', lab.engine.lab.world.network.linstorUrl);
    await lab.proxOps(0, 'up');
    adopted = generations(lab.engine);
    lab.watch();
  });
  after(() => lab?.engine.close());

  const killRoll = (isCut: (event: WorldEvent) => boolean, ...flags: string[]) =>
    killAtEvent(lab.engine, lab.engine.begin(...ROLL, ...flags), isCut);

  it('is killed after the shutdown', () =>
    killRoll((event) => event.type === 'vm.stopped' && event.name === 'w0', '--replace', 'w0'));

  it('resumes, and is killed after the holder has got the disk', () =>
    killRoll((event) => event.type === 'proxmox.task' && event.task === 'qmmove'));

  it('resumes, and is killed after the deletion of the VM', () =>
    killRoll((event) => event.type === 'vm.deleted' && event.name === 'w0'));

  it('resumes, and gives the next VM the disk with its data', async () => {
    await lab.proxOps(0, ...ROLL);
    assert.notEqual(generations(lab.engine)['w0'], adopted['w0']);
    assert.equal(dataDisk(lab.engine, 'w0').content.state['photos'], 'all');
    await assertNothingToDo(lab);
    await assertInvariants(lab.engine);
  });
});
