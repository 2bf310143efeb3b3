import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { leave, type LifecycleInputs, type LifecycleStep } from '../../../operations/src/index';
import { onlyOn, StorageWorld } from '../storage/world';
import { expectStepError } from '../support/expectStepError';
import type { Run } from '../support/world';

describe('a node with local volumes whose data disk outlives its VM', () => {
  let world: StorageWorld;
  let run: Run;

  beforeEach(() => {
    world = new StorageWorld();
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const inputs = (): LifecycleInputs => world.inputs('w1', { keepsDataDisk: true });
  const leaveBy = async (...steps: LifecycleStep[]): Promise<void> => {
    for (const step of steps) await world.clock.run(leave(step, inputs(), run.ctx, run.deps));
  };

  it('leaves with a volume on its data disk, whose workload waits', async () => {
    world.machine('w1').userVolumes = ['data'];
    world.volume('db-0', { local: { path: '/var/mnt/data/db-0' }, ...onlyOn('w1') });
    await leaveBy('turn');
    assert.match(world.log, /not available until the node is back: data\/db-0/);
  });

  it('leaves again after a killed run, although its machine is already off', async () => {
    world.machine('w1').userVolumes = ['data'];
    world.volume('db-0', { local: { path: '/var/mnt/data/db-0' }, ...onlyOn('w1') });
    await leaveBy('turn', 'drain');
    world.proofs.set('run-1', true);
    run = world.run('run-2');
    world.machine('w1').reachable = false;
    await leaveBy('turn', 'drain', 'gate');
  });

  for (const path of ['/var/local-path/db-0', '/var/mnt/scratch/db-0'])
    it(`is refused with a volume in ${path}, which is on the system disk`, async () => {
      world.machine('w1').userVolumes = ['data'];
      world.volume('db-0', { hostPath: { path }, ...onlyOn('w1') });
      await expectStepError(leaveBy('turn'), /Data would be lost, because the disks of w1/, /data\/db-0/);
    });

  it('counts every directory as lost if the machine does not answer', async () => {
    world.machine('w1').reachable = false;
    world.volume('db-0', { local: { path: '/var/mnt/data/db-0' }, ...onlyOn('w1') });
    await expectStepError(leaveBy('turn'), /data\/db-0/);
    assert.match(world.log, /cannot find out which directories are on its data disk/);
  });
});
