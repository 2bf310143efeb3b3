import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import {
  repeatLeave,
  refuseDeletedVm,
  refuseInterrupted,
  refuseUnreadLease,
} from '../../../operations/src/lifecycle/interrupted';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { TEARDOWN } from '../../../operations/src/runtime/contract/teardown';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

describe('operations/interrupted', () => {
  let world: World;
  let memory: UpdateMemory;

  beforeEach(() => {
    world = new World();
    memory = new UpdateMemory();
  });

  it('refuses a direct update while any node is in progress, because the engine may delete its VM unchecked', async () => {
    const { ctx, deps } = world.run('killed');
    await leave('turn', world.inputs('w1'), ctx, deps);
    const open = () => Promise.resolve({ kubernetes: world.kubernetes });
    for (const node of ['w1', 'w2'])
      await assert.rejects(
        refuseInterrupted(world.inputs(node), { memory, open, env: {} }),
        /w1 .*step: preflight.*\n.*prox-ops roll$/,
      );
    await refuseInterrupted(world.inputs('w1'), { memory, open, env: runEnvironment({ preview: { planOnly: true } }) });
  });

  it('lets adopt preview such a cluster, because without a state no command could finish that node', async () => {
    const { ctx, deps } = world.run('killed');
    await leave('turn', world.inputs('w1'), ctx, deps);
    const open = () => Promise.resolve({ kubernetes: world.kubernetes });
    const env = runEnvironment({ preview: { isAdoptionTrial: true } });
    await assert.doesNotReject(refuseInterrupted(world.inputs('w1'), { memory, open, env }));
  });

  it('refuses a direct update while a host is drained, and so does the first step of a node', async () => {
    const { ctx, deps } = world.run('drain');
    await leave(
      'turn',
      world.inputs('w1'),
      { ...ctx, host: 'pve1', batch: ['w1'], change: { action: 'restart' } },
      deps,
    );
    const open = () => Promise.resolve({ kubernetes: world.kubernetes });
    await assert.rejects(refuseInterrupted(world.inputs('w2'), { memory, open, env: {} }), /prox-ops host resume pve1/);
    const other = world.run('roll');
    for (const node of ['w1', 'w2'])
      await assert.rejects(leave('turn', world.inputs(node), other.ctx, other.deps), /prox-ops host resume pve1/);
  });

  it('does not refuse to destroy the whole cluster while a node is in progress', async () => {
    const { ctx, deps } = world.run('killed');
    await leave('turn', world.inputs('w1'), ctx, deps);
    const open = () => Promise.resolve({ kubernetes: world.kubernetes });
    const inputs = world.inputs('w1');
    const env = { [TEARDOWN]: inputs.access.clusterName };
    await refuseInterrupted(inputs, { memory, open, env, processes: { engineDestroys: () => true } });
    // The variable was left behind in a shell.
    await assert.rejects(
      refuseInterrupted(inputs, { memory, open, env, processes: { engineDestroys: () => false } }),
      /prox-ops roll/,
    );
  });

  it('reads the lease once for all nodes, so that it does not find the one of this update', async () => {
    const open = () => Promise.resolve({ kubernetes: world.kubernetes });
    await refuseInterrupted(world.inputs('w1'), { memory, open, env: {} });
    const { ctx, deps } = world.run('this update');
    await leave('turn', world.inputs('w1'), ctx, deps);
    await refuseInterrupted(world.inputs('w2'), { memory, open, env: {} });
  });

  it('replaces no VM in a direct update that could not read the lease', async () => {
    let answers = false;
    const open = () =>
      answers ? Promise.resolve({ kubernetes: world.kubernetes }) : Promise.reject(new Error('connection refused'));
    await refuseInterrupted(world.inputs('w1'), { memory, open, env: {} });
    assert.throws(() => refuseUnreadLease('w1', memory), /cannot replace w1.*connection refused/);
    answers = true;
    await refuseInterrupted(world.inputs('w2'), { memory, open, env: {} });
    refuseUnreadLease('w2', memory);
  });

  it('allows an update without an API server, which may build or repair it, and asks again for the next node', async () => {
    const { ctx, deps } = world.run('killed');
    await leave('turn', world.inputs('w1'), ctx, deps);
    let answers = false;
    const open = () =>
      answers ? Promise.resolve({ kubernetes: world.kubernetes }) : Promise.reject(new Error('connection refused'));
    await refuseInterrupted(world.inputs('w1'), { memory, open, env: {} });
    answers = true;
    await assert.rejects(refuseInterrupted(world.inputs('w2'), { memory, open, env: {} }), /last step: preflight/);
  });

  it('refuses a direct update if the VM of a node was deleted by hand, because a new VM would not join', async () => {
    const open = () => Promise.resolve(world);
    const refuse = (env = {}) => refuseDeletedVm(world.inputs('w1'), env, open);
    await refuse();
    world.proxmox.vms.delete(8011);
    await assert.rejects(refuse(), /VM 8011 .*deleted.*\n.*prox-ops roll --replace w1$/);
    await refuse(runEnvironment({ preview: { planOnly: true } }));
    // An interrupted first build has not created the VM yet.
    world.kubernetes.remove('/api/v1/nodes/w1');
    await refuse();
  });

  describe('a removal that was killed after its last check', () => {
    beforeEach(async () => {
      const killed = world.run('run-1');
      for (const step of ['turn', 'drain', 'evacuation', 'gate'] as const)
        await world.clock.run(leave(step, world.inputs('w1'), killed.ctx, killed.deps));
      world.proofs.set('run-1', true);
    });

    const repeat = (): Promise<void> =>
      world.clock.run(repeatLeave(world.inputs('w1'), { action: 'remove' }, world.run('run-2')));

    it('moves a replica that the node got since, before the VM is deleted', async () => {
      world.linstor.replica('pvc-9', 'w1');
      await repeat();
      assert.deepEqual(world.linstor.on('w1'), []);
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/run'], 'run-2');
    });

    it('drains the node again if it was uncordoned', async () => {
      world.node('w1').spec = {};
      world.pod('web', 'w1');
      await repeat();
      assert.equal(world.kubernetes.at('/api/v1/namespaces/default/pods/web'), undefined);
      assert.equal(world.node('w1').spec?.unschedulable, true);
    });

    it('does not delete the VM if its id belongs to another machine now', async () => {
      Object.assign(world.proxmox.vms.get(8011)!, { name: 'nas' });
      await expectStepError(repeat(), /VM 8011 is another machine than w1: it is nas/);
    });
  });
});
