import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { removeNode } from '../../../operations/src/lifecycle/steps';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

describe('removing a node for good', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  /** Simulates the deletion of NodeIdentity, after all leave steps and without the VM. */
  const forget = async (node: string): Promise<void> => {
    const { node: target, access, settings } = world.inputs(node);
    await world.clock.run(removeNode({ node: target, access, settings }, run.ctx, run.deps));
  };
  const vmGone = (vmid: number, node: string): void => {
    world.proxmox.vms.delete(vmid);
    world.machine(node).reachable = false;
    if (node.startsWith('w')) world.linstor.find(node).connection_status = 'OFFLINE';
  };

  it('removes it from Kubernetes and LINSTOR, and releases the lease', async () => {
    await world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
    vmGone(8011, 'w1');
    await forget('w1');
    assert.equal(world.node('w1'), undefined);
    assert.deepEqual(world.linstor.writes, ['lose w1']);
    assert.equal(world.lease()?.spec['holderIdentity'], '');
  });

  it('reports backup jobs in Proxmox that still name its VM', async () => {
    world.proxmox.memberships.jobs.set(8011, ['nightly']);
    vmGone(8011, 'w1');
    await forget('w1');
    assert.match(world.log, /left to do: .*job nightly .*VM 8011/);
  });

  it('removes a stale etcd member', async () => {
    world.machine('c1').crashEtcd();
    vmGone(8001, 'c1');
    await forget('c1');
    assert.deepEqual(world.talos.writes, ['remove a1']);
  });

  it('is safe to repeat', async () => {
    vmGone(8011, 'w1');
    await forget('w1');
    await forget('w1');
  });

  it('refuses while its VM exists', async () => {
    await expectStepError(forget('w1'), /VM 8011 still exists/);
    assert.ok(world.node('w1'));
  });

  it('refuses while LINSTOR has a replica on it, because LINSTOR would delete even the last copy', async () => {
    vmGone(8011, 'w1');
    world.linstor.replica('pvc-1', 'w1');
    await expectStepError(forget('w1'), /LINSTOR node w1 still has a replica/, /pvc-1/);
    assert.deepEqual(world.linstor.writes, []);
    assert.ok(world.node('w1'));
  });

  it('waits until LINSTOR has noticed that the satellite is gone', async () => {
    vmGone(8011, 'w1');
    world.linstor.find('w1').connection_status = 'ONLINE';
    world.clock.after(12_000, () => void (world.linstor.find('w1').connection_status = 'OFFLINE'));
    await forget('w1');
    assert.match(world.log, /waiting: .*satellite.*ONLINE/);
  });

  it('does not remove a Kubernetes node that runs on another machine', async () => {
    vmGone(8011, 'w1');
    world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.systemUUID = 'ffffffff-0000-4000-8000-000000000000';
    await expectStepError(forget('w1'), /it runs on ffffffff/);
    assert.ok(world.node('w1'));
  });

  it('refuses while another node is out of service', async () => {
    await world.clock.run(leave('turn', world.inputs('w2'), run.ctx, run.deps));
    vmGone(8011, 'w1');
    await expectStepError(forget('w1'), /node w2 is out of service/);
  });
});
