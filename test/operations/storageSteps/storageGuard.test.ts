import assert from 'node:assert/strict';
import { KEPT, NodeSteps } from '../storage/nodeSteps';
import { onlyOn, StorageWorld } from '../storage/world';
import { expectStepError } from '../support/expectStepError';

/** Only a refusal for a volume that would be lost offers to accept that. */
const lossOf = (claim: string): RegExp => new RegExp(`expendableVolumes[:=].*data/${claim}`);

describe("leave steps: data on the node's own disk", () => {
  let world: StorageWorld;
  let w1: NodeSteps;

  beforeEach(() => {
    world = new StorageWorld();
    w1 = new NodeSteps(world);
    world.volume('db-0', { local: { path: '/var/mnt/data' }, ...onlyOn('w1') });
  });

  it('fails before the drain, and names the volume and the key that accepts its loss', async () => {
    const { step, refusal, state, advice } = await expectStepError(w1.leave('turn'));
    assert.equal(step, 'preflight');
    assert.match(
      refusal.findings.map(({ code, object, found, message }) => `${code} ${object}: ${found ?? message}`).join(),
      /^last-copy .*data\/db-0.*pv-db-0/,
    );
    assert.match(advice, /roll --set rollout.expendableVolumes=(data\/db-0@\w{8})\n.*expendableVolumes: \['\1'\]$/);
    assert.match(state, /lease .*released/);
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('continues if the stack file accepts the loss of the volume, and reports it', async () => {
    world.set({ expendableVolumes: ['data/db-0@*'] });
    await w1.leave('turn');
    assert.match(world.log, /rollout\.expendableVolumes .*data\/db-0/);
  });

  it('fails if the stack file only accepts the loss of another volume', async () => {
    world.set({ expendableVolumes: ['data/db-1@*'] });
    await expectStepError(w1.leave('turn'), lossOf('db-0'));
  });

  it('checks again right before the VM is deleted', async () => {
    world.set({ expendableVolumes: ['data/db-0@*'] });
    await w1.leave('turn');
    world.node('w1').spec = { unschedulable: true };
    world.volume('late', { local: { path: '/var/mnt/late' }, ...onlyOn('w1') });
    await expectStepError(w1.leave('gate'), lossOf('late'));
  });

  it('ignores the data if the VM is kept', async () => {
    w1.run.ctx.change = { action: 'reboot' };
    await assert.doesNotReject(w1.leave('turn'));
  });

  it('fails if the Kubernetes API does not return the volumes', async () => {
    const { kubernetes } = world;
    const list = kubernetes.list.bind(kubernetes);
    kubernetes.list = (path, query) =>
      path === '/api/v1/persistentvolumes' ? Promise.reject(new Error('403 forbidden')) : list(path, query);
    await expectStepError(w1.leave('turn'), /403 forbidden/);
  });

  describe('with a data disk that outlives the VM', () => {
    beforeEach(() => {
      w1.node = KEPT;
      world.machine('w1').userVolumes = ['data'];
    });

    it('leaves with a volume on it, whose workload waits, also after a killed run that has shut it down', async () => {
      await w1.leave('turn', 'drain');
      assert.match(world.log, /not available .*: data\/db-0/);
      w1.nextRun();
      world.machine('w1').reachable = false;
      world.proxmox.off.add(8011);
      await w1.leave('turn', 'drain', 'gate');
    });

    for (const path of ['/var/local-path/db-0', '/var/mnt/scratch/db-0'])
      it(`is refused with a volume in ${path}, which is on the system disk`, async () => {
        world.volume('db-0', { hostPath: { path }, ...onlyOn('w1') });
        await expectStepError(w1.leave('turn'), lossOf('db-0'));
      });

    it('is not taken for dead while it is Ready, unless its owner says so', async () => {
      world.set({ expendableVolumes: ['data/db-0@*'] });
      world.machine('w1').reachable = false;
      await expectStepError(w1.leave('turn'), /acceptMissing=w1:answers/);
      world.set({ expendableVolumes: ['data/db-0@*'], acceptMissing: ['w1:answers'] });
      await w1.leave('turn');
    });

    it('counts every directory as lost if the machine is off', async () => {
      world.machine('w1').reachable = false;
      world.proxmox.off.add(8011);
      await expectStepError(w1.leave('turn'), lossOf('db-0'));
      assert.match(world.log, /which directories/);
    });
  });
});
