import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

describe('leave steps', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  const leaveTurn = (node: string, by = run): Promise<void> =>
    world.clock.run(leave('turn', world.inputs(node), by.ctx, by.deps));

  describe('a later step that finds the lease free', () => {
    const gate = (): Promise<void> => world.clock.run(leave('gate', world.inputs('w1'), run.ctx, run.deps));

    it('runs all earlier steps first', async () => {
      world.pod('web', 'w1');
      world.linstor.replica('pvc-1', 'w1');
      world.linstor.replica('pvc-1', 'w2');
      await gate();
      assert.match(world.log, /all checks passed[^]*drained[^]*no replica left[^]*the VM can be deleted/);
      assert.equal(world.kubernetes.at('/api/v1/namespaces/default/pods/web'), undefined);
      assert.deepEqual(world.linstor.on('w1'), []);
    });

    it('changes nothing and releases the lease if another node is not Ready', async () => {
      world.ready('w2', false);
      await expectStepError(gate(), /while w2 is unhealthy\. w2 is not Ready/, /rollout lease was released/);
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], undefined);
    });

    it('stops if another node is under pressure, because the health checks would fail afterwards', async () => {
      world.fillDisk('w2');
      await expectStepError(gate(), /while w2 is unhealthy\. w2 has DiskPressure/, /rollout lease was released/);
    });
  });

  it('redacts secrets in the error of a server', async () => {
    const { kubernetes } = world;
    kubernetes.get = () =>
      Promise.reject(new Error('bad token root@pam!ops=12345678-aaaa-bbbb-cccc-123456789012 c2VjcmV0LWtleS1kYXRh'));
    const error = await expectStepError(leaveTurn('w1'), /bad token \[secret\] \[secret\]/);
    assert.doesNotMatch(error.message, /12345678-aaaa/);
  });

  it('refuses a VM that was moved to another host before the drain', async () => {
    Object.assign(world.proxmox.vms.get(8011)!, { host: 'pve2' });
    await expectStepError(leaveTurn('w1'), /VM 8011 .*pve1.*pve2/, /lease was released/);
  });

  describe('the destroy of a whole cluster', () => {
    const gate = (): Promise<void> => {
      const destroy = world.run('run-3');
      const inputs = world.inputs('w1');
      return world.clock.run(leave('gate', inputs, destroy.ctx, destroy.deps));
    };

    beforeEach(() => {
      world.env = { PROX_OPS_TEARDOWN: 'test' };
      world.engineDestroys = true;
    });

    it('skips the leave steps', async () => {
      const destroy = world.run('run-3');
      await world.clock.run(leave('turn', world.inputs('w1'), destroy.ctx, destroy.deps));
      await gate();
      assert.deepEqual(world.kubernetes.writes, []);
    });

    it('shuts a VM with a data disk down, also if the state does not know that disk', async () => {
      await gate();
      assert.match(world.proxmox.writes.join('\n'), /^POST \/nodes\/pve1\/qemu\/8011\/status\/shutdown/);
    });

    it('does not skip them for another cluster', async () => {
      world.env = { PROX_OPS_TEARDOWN: 'another' };
      await leaveTurn('w1', world.run('run-4'));
      assert.ok(world.lease());
    });

    it('does not skip them in an update if the variable is still set in the shell', async () => {
      world.engineDestroys = false;
      await leaveTurn('w1', world.run('run-4'));
      assert.ok(world.lease());
    });

    it('continues if the host of the VM does not answer, which cannot delete it either', async () => {
      world.proxmox.offline.add(world.inputs('w1').node.host);
      world.proxmox.vms.delete(8011);
      await gate();
    });

    it('does not delete a foreign VM with the id of a node, even if Kubernetes does not answer', async () => {
      world.kubernetes.down = true;
      Object.assign(world.proxmox.vms.get(8011)!, { name: 'nas', uuid: 'ffffffff-0000-4000-8000-000000000000' });
      await expectStepError(gate(), /VM 8011 .*it is nas, .*ffffffff/, /prox-ops status/);
    });
  });
});
