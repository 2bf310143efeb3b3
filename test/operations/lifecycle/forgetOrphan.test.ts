import assert from 'node:assert/strict';
import { releaseOrphanLease, forgetOrphan } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type RecordOfGoneMachine as Remembered } from '../../../operations/src/lifecycle/forgetOrphan';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

describe('removing the records of a machine that no longer exists', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  const forget = async (node: string, remembered: Remembered): Promise<void> => {
    const { node: target, access, settings } = world.inputs(node);
    await world.clock.run(forgetOrphan({ node: target, access, settings }, remembered, run.ctx, run.deps));
  };
  const free = () => world.lease()?.spec['holderIdentity'];
  const gone = (node: string): void => {
    world.machine(node).reachable = false;
    world.ready(node, false);
    if (node.startsWith('w')) world.linstor.find(node).connection_status = 'OFFLINE';
  };
  /** Simulates a dead machine that is still in the member list of etcd. */
  const deadMember = (node: string): string => {
    const { id } = world.machine(node).member ?? assert.fail();
    world.machine(node).crashEtcd();
    gone(node);
    return id;
  };

  it('removes its Kubernetes node and releases the lease', async () => {
    gone('w1');
    await forget('w1', { what: 'Kubernetes node' });
    assert.equal(world.node('w1'), undefined);
    assert.equal(free(), '');
  });

  it('does not remove a Kubernetes node that is Ready or runs on another machine', async () => {
    await expectStepError(forget('w1', { what: 'Kubernetes node' }), /w1 still runs/, /lease was released/);
    gone('w1');
    world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.systemUUID = 'ffffffff-0000-4000-8000-000000000000';
    await expectStepError(forget('w1', { what: 'Kubernetes node' }), /it runs on ffffffff/);
    assert.ok(world.node('w1'));
    assert.equal(free(), '');
  });

  it('removes its LINSTOR node if all replicas have another good copy', async () => {
    gone('w1');
    world.linstor.replica('pvc-1', 'w1');
    world.linstor.replica('pvc-1', 'w2');
    await forget('w1', { what: 'LINSTOR node' });
    assert.deepEqual(world.linstor.writes, ['lose w1']);
  });

  it('does not remove its LINSTOR node with the last copy of a volume', async () => {
    gone('w1');
    world.linstor.replica('pvc-1', 'w1');
    world.linstor.replica('pvc-2', 'w1');
    world.linstor.replica('pvc-2', 'w2');
    await expectStepError(forget('w1', { what: 'LINSTOR node' }), /w1 .*only UpToDate copy of pvc-1\./);
    assert.deepEqual(world.linstor.writes, []);
  });

  it('removes its etcd member by id, even if another member is dead, too', async () => {
    world = new World(['c1', 'c2', 'c3', 'c4', 'c5']);
    run = world.run('run-1');
    world.kubernetes.remove('/api/v1/nodes/c3');
    const id = deadMember('c1');
    deadMember('c2');
    const removed = forgetOrphan(world.inputs('c1'), { what: 'etcd member', id }, run.ctx, run.deps);
    await world.clock.run(removed);
    assert.deepEqual(world.talos.writes, [`remove ${id}`]);
    assert.equal(free(), '');
  });

  it('does not remove an etcd member that answers, or that the quorum needs', async () => {
    await expectStepError(forget('c1', { what: 'etcd member', id: 'a1' }), /etcd member a1 is not dead/);
    const id = deadMember('c1');
    world.machine('c2').reachable = false;
    await expectStepError(forget('c1', { what: 'etcd member', id }), /It needs 2 healthy voters/);
    assert.deepEqual(world.talos.writes, []);
  });

  it('does not remove an etcd member if a machine of this cluster answers at its address', async () => {
    const id = deadMember('c1');
    world.machine('c1').reachable = true;
    await expectStepError(forget('c1', { what: 'etcd member', id }), /still answers at 10\.0\.0\.1/);
    assert.deepEqual(world.talos.writes, []);
  });

  it('refuses while another node is out of service', async () => {
    await world.clock.run(leave('turn', world.inputs('w2'), run.ctx, run.deps));
    gone('w1');
    await expectStepError(forget('w1', { what: 'Kubernetes node' }), /node w2 is out of service/);
    assert.ok(world.node('w1'));
  });

  it('shows which command finishes an interrupted removal', async () => {
    gone('w1');
    const broken = world.kubernetes;
    const remove = broken.delete.bind(broken);
    broken.delete = () => Promise.reject(new Error('connection lost'));
    const write = broken.replace.bind(broken);
    broken.replace = () => Promise.reject(new Error('connection lost'));
    await assert.rejects(forget('w1', { what: 'Kubernetes node' }));
    broken.delete = remove;
    broken.replace = write;
    const next = world.clock.run(leave('turn', world.inputs('w2'), run.ctx, run.deps));
    await expectStepError(next, /node w1 .*step orphan/, /prox-ops orphans --delete/);
    await forget('w1', { what: 'Kubernetes node' });
    assert.equal(free(), '');
  });

  it('can release the lease if it was killed after the removal', async () => {
    await world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
    const { node, access, settings } = world.inputs('w1');
    await world.clock.run(releaseOrphanLease({ node, access, settings }, run.ctx, run.deps));
    assert.equal(free(), '');
  });
});
