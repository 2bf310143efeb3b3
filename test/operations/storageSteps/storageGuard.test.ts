import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { leave } from '../../../operations/src/index';
import { onlyOn, StorageWorld } from '../storage/world';
import { expectStepError } from '../support/expectStepError';
import type { Run } from '../support/world';

describe("leave steps: data on the node's own disk", () => {
  let world: StorageWorld;
  let run: Run;

  beforeEach(() => {
    world = new StorageWorld();
    run = world.run('run-1');
    world.volume('db-0', { local: { path: '/var/mnt/data' }, ...onlyOn('w1') });
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const leaveBy = (step: 'turn' | 'gate', ctx: Run['ctx'] = {}): Promise<void> =>
    world.clock.run(leave(step, world.inputs('w1'), { ...run.ctx, ...ctx }, run.deps));

  it('fails before the drain, and reports what to do', async () => {
    await expectStepError(
      leaveBy('turn'),
      /with its VM\. data\/db-0 \(PersistentVolume pv-db-0, no pod uses it now\): its only copy is on the disk of w1/,
      /Nothing was changed, and the rollout lease was released/,
      /back it up.*add to prox-ops:rollout in the stack file: expendableVolumes: \['data\/db-0'\]\nThen run npx prox-ops roll$/,
    );
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('continues if the stack file accepts the loss of the volume, and reports it', async () => {
    world.set({ expendableVolumes: ['data/db-0'] });
    await leaveBy('turn');
    assert.match(world.log, /lost with the VM, as rollout\.expendableVolumes accepts: data\/db-0/);
  });

  it('fails if the stack file only accepts the loss of another volume', async () => {
    world.set({ expendableVolumes: ['data/db-1'] });
    await expectStepError(leaveBy('turn'), /with its VM\. data\/db-0/);
  });

  it('checks again right before the VM is deleted', async () => {
    world.set({ expendableVolumes: ['data/db-0'] });
    await leaveBy('turn');
    world.node('w1').spec = { unschedulable: true };
    world.volume('late', { local: { path: '/var/mnt/late' }, ...onlyOn('w1') });
    await expectStepError(leaveBy('gate'), /with its VM\. data\/late/, /Data would be lost/);
  });

  it('ignores the data if the VM is kept', async () => {
    await leaveBy('turn', { keepsVm: true });
    assert.match(world.log, /all checks passed/);
  });

  it('fails if the Kubernetes API does not return the volumes', async () => {
    const { kubernetes } = world;
    const list = kubernetes.list.bind(kubernetes);
    kubernetes.list = (path, query) =>
      path === '/api/v1/persistentvolumes' ? Promise.reject(new Error('403 forbidden')) : list(path, query);
    await expectStepError(leaveBy('turn'), /cannot begin\. 403 forbidden/);
  });
});
