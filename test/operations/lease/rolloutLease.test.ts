import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../support/expectStepError';
import { ended, FakeJobs } from '../support/fakeJobs';
import { LEASE, World, type Run } from '../support/world';

describe('the rollout lease, which allows only one rollout at a time', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const leaveTurn = (node: string, by = run): Promise<void> =>
    world.clock.run(leave('turn', world.inputs(node), by.ctx, by.deps));
  const joinTurn = (by = run): Promise<unknown> => world.clock.run(join('turn', world.inputs('w1'), by.ctx, by.deps));

  /** Another run takes the lease. */
  const takeOver = (): void => {
    const lease = world.kubernetes.at(LEASE);
    const annotations = { ...lease.metadata.annotations, 'prox-ops.io/run': 'run-2' };
    world.kubernetes.put(LEASE, { ...lease, metadata: { ...lease.metadata, annotations } });
  };

  it('stores holder, node and run, after the preflight has passed', async () => {
    await leaveTurn('w1');
    const { spec, metadata } = world.lease() ?? assert.fail();
    assert.equal(spec['holderIdentity'], 'tester@here:run-1');
    assert.match(String(spec['renewTime']), /^\d{4}-.*\.\d{6}Z$/);
    assert.equal(metadata.annotations['prox-ops.io/node'], 'w1');
    assert.equal(metadata.annotations['prox-ops.io/run'], 'run-1');
    assert.match(world.log, /\[w1\] preflight: all checks passed/);
  });

  it('is renewed while it is held', async () => {
    await leaveTurn('w1');
    const before = world.lease()?.spec['renewTime'];
    await world.clock.pass(11_000);
    assert.notEqual(world.lease()?.spec['renewTime'], before);
  });

  it('is no longer renewed after the engine has ended, so that the next run does not wait', async () => {
    await leaveTurn('w1');
    world.engineAlive = false;
    await world.clock.pass(11_000);
    const before = world.lease()?.spec['renewTime'];
    world.engineAlive = true;
    await world.clock.pass(30_000);
    assert.equal(world.lease()?.spec['renewTime'], before);
  });

  it('can be taken again for the same node', async () => {
    await leaveTurn('w1');
    await leaveTurn('w1');
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
  });

  it('is refused immediately while its holder is alive', async () => {
    await leaveTurn('w1');
    world.proofs.set('run-1', false);
    const before = world.clock.now();
    const other = world.run('run-2');
    await expectStepError(leaveTurn('w1', other), /tester@here:run-1 holds it/, /wait until tester@here:run-1/);
    assert.ok(world.clock.now() - before < 1000);
  });

  it('is refused for a second node while another one is out of service, with the two possible next commands', async () => {
    await leaveTurn('w1');
    const error = await expectStepError(leaveTurn('w2'), /node w1 is out/, /prox-ops roll/, /prox-ops abort/);
    assert.equal(error.node, 'w2');
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
  });

  it('is refused for a second node even if the run that drained the first one has ended', async () => {
    await leaveTurn('w1');
    world.proofs.set('run-1', true);
    await expectStepError(leaveTurn('w2', world.run('run-2')), /node w1 is out/, /prox-ops roll/);
  });

  it('can be taken from a holder that has ended, for the same node', async () => {
    await leaveTurn('w1');
    world.proofs.set('run-1', true);
    await leaveTurn('w1', world.run('run-2'));
    assert.equal(world.lease()?.spec['holderIdentity'], 'tester@here:run-2');
    assert.match(world.log, /over from tester@here:run-1/);
  });

  it('is refused if a holder on another machine has renewed it recently', async () => {
    await leaveTurn('w1');
    await expectStepError(leaveTurn('w1', world.run('run-2')), /renewed \d+ s ago/);
  });

  it('can be taken from another machine if it is not renewed for its duration, by our own clock', async () => {
    await leaveTurn('w1');
    world.engineAlive = false;
    await world.clock.pass(60_000);
    world.engineAlive = true;
    const before = world.clock.now();
    await leaveTurn('w1', world.run('run-2'));
    assert.ok(world.clock.now() - before >= 30_000);
    assert.equal(world.lease()?.spec['holderIdentity'], 'tester@here:run-2');
  });

  it('is refused if another machine renews it, even if the clock there is wrong', async () => {
    await leaveTurn('w1');
    const behind = (): void => {
      const lease = world.kubernetes.at(LEASE);
      const renewTime = new Date(world.clock.now() - 3_600_000).toISOString();
      world.kubernetes.put(LEASE, { ...lease, spec: { ...lease.spec, renewTime } });
    };
    behind();
    world.clock.after(15_000, behind);
    const taking = leave('turn', world.inputs('w1'), world.run('run-2').ctx, world.run('run-2').deps);
    await expectStepError(world.clock.run(taking), /holds it and renews it/);
  });

  it('is recognised as our own after the answer to a write was lost, and released after a failure', async () => {
    world.ready('w3', false);
    const { kubernetes } = world;
    const create = kubernetes.create.bind(kubernetes);
    kubernetes.create = async (path, body) => {
      await create(path, body);
      // The first request succeeded, but the connection broke. So the client's retry finds the new lease.
      return create(path, body);
    };
    await expectStepError(leaveTurn('w1'), /while w3 is unhealthy\. w3 is not Ready/, /rollout lease was released/);
    assert.equal(world.lease()?.spec['holderIdentity'], '');
  });

  it('keeps foreign annotations', async () => {
    world.kubernetes.put(LEASE, { metadata: { namespace: 'kube-system', annotations: { team: 'storage' } }, spec: {} });
    await leaveTurn('w1');
    assert.equal(world.lease()?.metadata.annotations['team'], 'storage');
  });

  describe('that is lost', () => {
    const next = (step: 'drain' | 'evacuation'): Promise<void> =>
      world.clock.run(leave(step, world.inputs('w1'), run.ctx, run.deps));

    beforeEach(() => leaveTurn('w1'));

    it('during a step prevents all further writes, including an undo', async () => {
      world.pod('web', 'w1');
      world.kubernetes.onEvict = () => assert.fail('evicted');
      world.kubernetes.onWrite = (line) => {
        if (!line.startsWith('PATCH')) return;
        world.kubernetes.onWrite = () => undefined;
        takeOver();
      };
      await expectStepError(next('drain'), /run run-2/, /Nothing was undone/);
      assert.equal(world.node('w1').spec?.unschedulable, true);
    });

    it('with the engine prevents the next write', async () => {
      world.engineAlive = false;
      await expectStepError(next('drain'), /engine .* is gone/);
      assert.equal(world.node('w1').spec?.unschedulable, undefined);
    });

    it('while another run restored the node is not taken again in a later step', async () => {
      world.kubernetes.remove(LEASE);
      await expectStepError(next('evacuation'), /another run released/);
      assert.deepEqual([world.linstor.writes, world.lease()], [[], undefined]);
    });

    it('is not taken back from the other run, even if that has ended', async () => {
      takeOver();
      world.proofs.set('run-1', true);
      await expectStepError(next('evacuation'), /another run released/);
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/run'], 'run-2');
    });
  });

  describe('preflight', () => {
    it('releases the lease if another node is not Ready', async () => {
      world.ready('c2', false);
      await expectStepError(
        leaveTurn('w1'),
        /while c2 is unhealthy\. c2 is not Ready/,
        /The node was not changed.* released/,
      );
      assert.equal(world.lease()?.spec['holderIdentity'], '');
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], undefined);
    });

    it('keeps the lease for a node that is already out of service', async () => {
      await leaveTurn('w1');
      world.ready('c2', false);
      await expectStepError(leaveTurn('w1'), /is still held for this node/);
      assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
    });

    describe('existing problems', () => {
      const KUSTOMIZATION = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux/kustomizations/apps';
      const crashing = { containerStatuses: [{ name: 'x', state: { waiting: { reason: 'CrashLoopBackOff' } } }] };
      const owned = (name: string, spec = {}) => ({
        metadata: { ownerReferences: [{ kind: 'ReplicaSet', name, controller: true }] },
        spec,
        status: crashing,
      });

      it('are reported and ignored, also for recreated pods of the same owner', async () => {
        world.pod('web-1', 'w1', owned('web'));
        world.kubernetes.put(KUSTOMIZATION, { metadata: { namespace: 'flux' }, status: { conditions: [] } });
        await leaveTurn('w1');
        assert.match(world.log, /will ignore .*default\/web-1 .*CrashLoopBackOff/);
        world.kubernetes.remove('/api/v1/namespaces/default/pods/web-1');
        world.pod('web-2', 'w2', owned('web'));
        await joinTurn();
        assert.match(world.log, /'pods' ignores .*default\/web-2.*'flux' ignores .*flux\/apps/);
        assert.equal(world.lease()?.spec['holderIdentity'], '');
        assert.equal(world.lease()?.metadata.annotations['prox-ops.io/before'], undefined);
      });

      it('do not include a second pod of the same workload, or another workload', async () => {
        world.pod('web-1', 'w1', owned('web'));
        await leaveTurn('w1');
        world.pod('web-2', 'w2', owned('web'));
        world.pod('db-0', 'w2', owned('db'));
        await expectStepError(joinTurn(), /default\/web-2 .*CrashLoopBackOff.*default\/db-0 .*CrashLoopBackOff/);
      });

      it('are recorded only before the drain, because a node that is out of service may cause new ones', async () => {
        await leaveTurn('w1');
        world.pod('web-1', 'w2', owned('web'));
        await leaveTurn('w1');
        await expectStepError(joinTurn(), /default\/web-1 .*CrashLoopBackOff/);
      });

      it('prevent the replacement if they concern Ceph', async () => {
        world.kubernetes.put('/apis/ceph.rook.io/v1/namespaces/rook/cephclusters/rook', {
          metadata: { namespace: 'rook' },
          status: { ceph: { health: 'HEALTH_WARN', details: { OSD_DOWN: { message: '1 osds down' } } } },
        });
        await expectStepError(leaveTurn('w1'), /rook\/rook .*HEALTH_WARN, OSD_DOWN/, /The node was not changed/);
      });
    });

    it('accepts that the node itself is not Ready', async () => {
      world.ready('w1', false);
      await leaveTurn('w1');
    });

    it('fails if any other node is cordoned', async () => {
      const node = world.kubernetes.at('/api/v1/nodes/w2');
      world.kubernetes.put('/api/v1/nodes/w2', { ...node, spec: { unschedulable: true } });
      await expectStepError(leaveTurn('w1'), /w2 .* did not cordon/);
      world.kubernetes.put('/api/v1/nodes/w2', {
        ...node,
        metadata: { ...node.metadata, annotations: { 'prox-ops.io/cordoned-by': 'x' } },
      });
      await expectStepError(leaveTurn('w1'), /w2 .*cordoned by an earlier run/);
    });

    it('fails if etcd would lose its quorum', async () => {
      world.machine('c2').reachable = false;
      await expectStepError(leaveTurn('c1'), /quorum.* 2 healthy voters.* 1 of 2/);
    });

    it('fails if an etcd member is still a learner', async () => {
      Object.assign(world.machine('c2').member ?? {}, { learner: true });
      await expectStepError(leaveTurn('w1'), /etcd member c2 is still a learner/);
    });

    it('fails if another control plane has a Kubernetes node, but no etcd member', async () => {
      world.machine('c3').loseMember();
      world.machine('c3').reachable = false;
      await expectStepError(leaveTurn('c2'), /does not answer at 10\.0\.0\.3/);
    });

    it('ignores a control plane that was removed for good, but is still in the inputs', async () => {
      world.machine('c3').remove();
      world.kubernetes.remove('/api/v1/nodes/c3');
      await leaveTurn('c2');
    });

    it('fails if another control plane has an etcd member, but no Kubernetes node', async () => {
      world.machine('c3').reachable = false;
      world.kubernetes.remove('/api/v1/nodes/c3');
      await expectStepError(leaveTurn('w1'), /etcd member c3 is not healthy/, /does not answer at 10\.0\.0\.3/);
    });

    it('fails if any LINSTOR resource is faulty', async () => {
      world.linstor.replica('pvc-1', 'w2', 1, { flags: ['INACTIVE'] });
      await expectStepError(leaveTurn('w1'), /pvc-1 on w2: INACTIVE/);
    });

    it('fails if another satellite is offline or has a flag', async () => {
      world.linstor.replica('pvc-1', 'w2');
      world.linstor.find('w2').connection_status = 'OFFLINE';
      world.linstor.find('w3').flags = ['EVACUATE'];
      await expectStepError(leaveTurn('w1'), /satellite w2: OFFLINE .*docs\/outages/, /satellite w3: EVACUATE/);
    });

    it('fails soon if the LINSTOR controller does not answer', async () => {
      world.linstor.down = true;
      const before = world.clock.now();
      await expectStepError(leaveTurn('w1'), /No node is safe to delete/, /rollout lease was released/);
      assert.ok(world.clock.now() - before <= 15_000);
    });

    it('ignores replicas that our own evacuation moves', async () => {
      await leaveTurn('w1');
      const lease = world.kubernetes.at(LEASE);
      lease.metadata.annotations['prox-ops.io/evacuation'] = 'asked';
      world.linstor.replica('pvc-1', 'w2', 1, { flags: ['DELETE'] });
      await leaveTurn('w1');
    });
  });

  describe('join', () => {
    it('does nothing for a node that never left', async () => {
      world.ready('w3', false);
      const found = await joinTurn();
      assert.deepEqual(found, { checks: 'not due' });
      assert.deepEqual(world.kubernetes.writes, []);
    });

    it('releases the lease when all checks have passed', async () => {
      await leaveTurn('w1');
      const found = await joinTurn();
      assert.deepEqual(found, { checks: '4/4' });
      assert.match(world.log, /4 of 4 .*skipped: longhorn, flux, network, gpu and workloads/);
      await leaveTurn('w2');
    });

    describe('the network probe', () => {
      let jobs: FakeJobs;

      beforeEach(() => {
        jobs = new FakeJobs(world.kubernetes, world.clock);
        world.set({ probeImage: 'registry.test/agnhost:1' });
      });

      it('runs once on the replaced node, although the checks must pass twice', async () => {
        await leaveTurn('w1');
        jobs.made.length = 0;
        const found = await joinTurn();
        assert.deepEqual(found, { checks: '5/5' });
        assert.deepEqual(
          jobs.made
            .map((job) => job.spec.template.spec)
            .map((pod) => `${pod.nodeName} ${pod.containers[0].name}`)
            .sort(),
          ['w1 cluster-dns', 'w1 outside-name', 'w1 outside-name'],
        );
      });

      it('does not run after the run has lost its lease', async () => {
        await leaveTurn('w1');
        jobs.made.length = 0;
        const began = world.clock.now();
        const list = world.kubernetes.list.bind(world.kubernetes);
        world.kubernetes.list = (path, query) => {
          // The checks read this right before the probe.
          if (path.endsWith('/endpointslices')) takeOver();
          return list(path, query);
        };
        await expectStepError(joinTurn(), /run run-2/, /Nothing was undone/);
        assert.deepEqual(jobs.made, []);
        assert.ok(world.clock.now() - began < 10_000);
      });

      it('keeps the node out of service if a connection fails', async () => {
        await leaveTurn('w1');
        jobs.outcome = (job) => ended(job, { 'service-network': { exitCode: 1, message: 'TIMEOUT' } });
        await expectStepError(joinTurn(), /on w1 .*service network.*TIMEOUT/, /prox-ops rollback/);
        assert.ok(jobs.made.length > 0);
        assert.deepEqual(
          world.kubernetes.paths().filter((path) => path.includes('/jobs/')),
          [],
        );
      });
    });

    it('keeps the lease if a check fails, so that no other node is replaced', async () => {
      await leaveTurn('w1');
      world.ready('w3', false);
      await expectStepError(joinTurn(), /w3 is not Ready/, /w1 itself is healthy/);
      await expectStepError(leaveTurn('w2'), /node w1 is out/);
    });

    it('lets the next run finish a node after the first run was killed', async () => {
      await leaveTurn('w1');
      world.proofs.set('run-1', true);
      await joinTurn(world.run('run-2'));
      assert.equal(world.lease()?.spec['holderIdentity'], '');
    });

    it('uncordons the node after a killed drain', async () => {
      await leaveTurn('w1');
      await world.clock.run(leave('drain', world.inputs('w1'), run.ctx, run.deps));
      await joinTurn();
      assert.notEqual(world.node('w1').spec?.unschedulable, true);
      assert.equal(world.lease()?.spec['holderIdentity'], '');
    });

    it('cancels our evacuation after a killed run', async () => {
      await leaveTurn('w1');
      world.kubernetes.at(LEASE).metadata.annotations['prox-ops.io/evacuation'] = 'asked';
      world.linstor.find('w1').flags = ['EVACUATE'];
      await joinTurn();
      assert.deepEqual(world.linstor.writes, ['restore w1']);
      assert.deepEqual(world.linstor.find('w1').flags, []);
    });

    it('drains and reboots a control plane whose etcd member had left when the run was killed', async () => {
      assert.ok(world.machine('c1').member);
      await leaveTurn('c1');
      await world.clock.run(leave('etcd', world.inputs('c1'), run.ctx, run.deps));
      const cordonedAtBoot: unknown[] = [];
      world.talos.onReboot = () => void cordonedAtBoot.push(world.node('c1').spec?.unschedulable);
      const found = await world.clock.run(join('turn', world.inputs('c1'), run.ctx, run.deps));
      assert.deepEqual(found, { checks: '4/4' });
      assert.deepEqual(cordonedAtBoot, [true]);
      assert.notEqual(world.node('c1').spec?.unschedulable, true);
    });

    it('does not cancel a cordon or an evacuation that prox-ops did not start', async () => {
      await leaveTurn('w1');
      world.node('w1').spec = { unschedulable: true };
      await joinTurn();
      assert.equal(world.node('w1').spec?.unschedulable, true);
      assert.deepEqual(world.linstor.writes, []);
    });

    it('waits for the Kubernetes API, because no answer does not mean that the node never left', async () => {
      world.kubernetes.down = true;
      world.clock.after(60_000, () => void (world.kubernetes.down = false));
      await joinTurn();
      assert.match(world.log, /waiting: .*Kubernetes API/);
    });
  });
});
