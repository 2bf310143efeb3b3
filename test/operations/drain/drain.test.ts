import assert from 'node:assert/strict';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { NodeSteps } from '../storage/nodeSteps';
import { expectStepError } from '../support/expectStepError';
import { LEASE, World } from '../support/world';

const PDB = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web';

describe('drain', () => {
  let world: World;
  let w1: NodeSteps;

  beforeEach(() => {
    world = new World();
    w1 = new NodeSteps(world);
  });

  const drain = (): Promise<void> => w1.leave('drain');
  const rejoin = (): Promise<unknown> => w1.join('drain');
  const cordoned = (): boolean => world.node('w1').spec?.unschedulable === true;
  const pods = (): string[] => world.kubernetes.paths().filter((path) => path.includes('/pods/'));
  const evictions = (): string[] => world.kubernetes.writes.filter((line) => line.endsWith('/eviction'));
  const budgetRefuses = (): never => {
    throw new KubernetesError(429, 'TooManyRequests', 'Cannot evict pod as it would violate the budget web', 'POST');
  };

  it('cordons the node with our annotation, evicts its pods, and waits until they are gone', async () => {
    world.pod('a', 'w1');
    world.pod('b', 'w1');
    world.pod('other', 'w2');
    await drain();
    assert.equal(cordoned(), true);
    assert.equal(world.node('w1').metadata.annotations?.['prox-ops.io/cordoned-by'], 'run-1');
    assert.deepEqual(pods(), ['/api/v1/namespaces/default/pods/other']);
    assert.match(world.log, /\[w1\] drain: 2 pods to evict, 0 stay/);
    assert.equal(world.kubernetes.watching, 0, 'all watches are closed');
  });

  it('says what to do if Longhorn keeps the budget of its instance manager', async () => {
    world.set({ drainAttempts: 1, drainTimeout: 60 });
    world.pod('instance-manager-1', 'w1', { metadata: { labels: { 'longhorn.io/component': 'instance-manager' } } });
    world.kubernetes.onEvict = budgetRefuses;
    await assert.rejects(drain(), /Longhorn keeps its budget.*check that Longhorn's manager runs/s);
  });

  it('only uses the eviction API, and never deletes a pod (I4)', async () => {
    world.pod('a', 'w1');
    await drain();
    assert.deepEqual(evictions(), ['POST /api/v1/namespaces/default/pods/a/eviction']);
    assert.ok(!world.kubernetes.writes.some((line) => line.startsWith('DELETE')));
  });

  it('waits for a PodDisruptionBudget, and continues as soon as it changes', async () => {
    world.pod('a', 'w1');
    world.kubernetes.onEvict = budgetRefuses;
    const start = world.clock.now();
    world.clock.after(2_000, () => {
      world.kubernetes.onEvict = () => undefined;
      world.kubernetes.put(PDB, { spec: { minAvailable: 0, selector: { matchLabels: {} } } });
    });
    await drain();
    assert.match(world.log, /default\/a \(Cannot evict pod as it would violate the budget web\)/);
    assert.ok(world.clock.now() - start < 5_000, 'it reacts to the change and does not only poll');
  });

  it('retries a refused eviction even without a change', async () => {
    world.pod('a', 'w1');
    let refusals = 3;
    world.kubernetes.onEvict = () => void (refusals-- > 0 && budgetRefuses());
    await drain();
    assert.deepEqual(pods(), []);
  });

  it('uncordons the node after all attempts if a budget never allows the eviction', async () => {
    world.pod('a', 'w1');
    world.kubernetes.onEvict = budgetRefuses;
    const start = world.clock.now();
    await expectStepError(drain(), /3 attempts of 300 s/, /default\/a \(Cannot evict/, /uncordoned/, /prox-ops roll/);
    assert.equal(cordoned(), false);
    assert.equal(world.node('w1').metadata.annotations?.['prox-ops.io/cordoned-by'], undefined);
    assert.ok(world.clock.now() - start >= 900_000);
    assert.match(world.log, /attempt 2 of 3 timed out/);
  });

  describe('a node whose kubelet does not report', () => {
    const OUT = 'node.kubernetes.io/out-of-service';
    const taints = (): string[] => {
      const { spec } = world.kubernetes.at('/api/v1/nodes/w1') as { spec?: { taints?: { key: string }[] } };
      return (spec?.taints ?? []).map(({ key }) => key);
    };

    beforeEach(() => {
      world.set({ drainAttempts: 1, drainTimeout: 60 });
      world.pod('a', 'w1');
      world.simulated.workloads.isAlive = () => false;
      const node = world.kubernetes.at('/api/v1/nodes/w1');
      node.spec = { taints: [{ key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' }] };
      node.status.conditions = [{ type: 'Ready', status: 'Unknown' }];
    });

    /** Simulates the pod garbage collector of Kubernetes, which reacts to the taint. */
    const collected = (): void => {
      world.kubernetes.onWrite = (line) => {
        if (line !== 'PATCH /api/v1/nodes/w1') return;
        world.clock.after(20_000, () => {
          if (taints().includes(OUT)) world.kubernetes.remove('/api/v1/namespaces/default/pods/a');
        });
      };
    };

    it('gets the out-of-service taint if its VM is off, until it is back', async () => {
      world.proxmox.off.add(world.inputs('w1').node.vmId);
      collected();
      await drain();
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable', OUT]);
      assert.match(world.log, /got the taint out-of-service/);
      assert.ok(!world.kubernetes.writes.some((line) => line.startsWith('DELETE')), 'prox-ops deletes no pods');
      await rejoin();
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable']);
      assert.match(world.log, /out-of-service taint removed/);
      assert.equal(cordoned(), false);
    });

    it('gets the taint within the same attempt if Kubernetes notices the silence only then', async () => {
      world.proxmox.off.add(world.inputs('w1').node.vmId);
      const report = (status: string) => {
        world.kubernetes.at('/api/v1/nodes/w1').status.conditions = [{ type: 'Ready', status }];
      };
      report('True');
      world.clock.after(10_000, () => report('Unknown'));
      collected();
      await drain();
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable', OUT]);
    });

    it('gets the taint within the same attempt if its VM is stopped meanwhile', async () => {
      world.clock.after(20_000, () => world.proxmox.off.add(world.inputs('w1').node.vmId));
      collected();
      await drain();
      assert.equal(world.log.match(/but its VM runs/g)?.length, 1);
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable', OUT]);
    });

    it('is not drained by force while its VM runs, and the error says to stop the VM', async () => {
      await expectStepError(drain(), /default\/a \(terminating\)/, /uncordoned/, /stop its VM in Proxmox/);
      assert.match(world.log, /its VM runs: .*stop its VM/);
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable']);
    });

    it('gets no taint if another machine has its VM id', async () => {
      const { vmId } = world.inputs('w1').node;
      const vm = world.proxmox.vms.get(vmId);
      assert.ok(vm);
      vm.uuid = 'another';
      world.proxmox.off.add(vmId);
      await expectStepError(drain(), /it has the UUID another/);
      assert.deepEqual(taints(), ['node.kubernetes.io/unreachable']);
    });

    it('keeps an out-of-service taint that prox-ops did not set', async () => {
      const node = world.kubernetes.at('/api/v1/nodes/w1');
      node.spec.taints = [{ key: OUT, value: 'nodeshutdown', effect: 'NoExecute' }];
      world.proxmox.off.add(world.inputs('w1').node.vmId);
      world.clock.after(20_000, () => world.kubernetes.remove('/api/v1/namespaces/default/pods/a'));
      await drain();
      await rejoin();
      assert.deepEqual(taints(), [OUT]);
    });
  });

  it('fails if a pod never terminates, after one eviction per attempt', async () => {
    world.set({ drainAttempts: 1, drainTimeout: 60 });
    world.pod('a', 'w1');
    world.simulated.workloads.isAlive = () => false;
    await expectStepError(drain(), /default\/a \(terminating\)/, /uncordoned/);
    assert.equal(evictions().length, 1);
  });

  it('does not evict DaemonSet pods and static pods', async () => {
    world.pod('ds', 'w1', { metadata: { ownerReferences: [{ kind: 'DaemonSet', name: 'cni', controller: true }] } });
    world.pod('static', 'w1', {
      metadata: { ownerReferences: undefined, annotations: { 'kubernetes.io/config.mirror': 'x' } },
    });
    await drain();
    assert.equal(pods().length, 2);
  });

  it('fails before the first eviction if no controller would recreate a pod', async () => {
    world.pod('a', 'w1');
    world.pod('bare', 'w1', { metadata: { ownerReferences: undefined } });
    await expectStepError(drain(), /default\/bare: .*rollout\.evictUnmanagedPods/, /uncordoned/);
    assert.deepEqual(evictions(), []);
    world.set({ evictUnmanagedPods: true });
    await drain();
    assert.deepEqual(pods(), []);
  });

  it('evicts a pod with temporary files, but no pod while another one would lose the data in its emptyDir', async () => {
    const metadata = { ownerReferences: [{ kind: 'StatefulSet', name: 'db', controller: true }] };
    const using = (name: string) => ({
      volumes: [{ name, emptyDir: {} }],
      containers: [{ name: 'main', volumeMounts: [{ name, mountPath: `/${name}` }] }],
    });
    world.pod('a', 'w1', { spec: using('tmp') });
    // It comes after the first step has checked the node.
    await w1.leave('turn');
    world.pod('db-0', 'w1', { metadata, spec: using('data') });
    await expectStepError(drain(), /rollout\.expendableVolumes=emptyDir:default\/db/, /uncordoned/);
    assert.deepEqual(evictions(), []);
    world.set({ expendableVolumes: ['emptyDir:default/db'] });
    await drain();
    assert.deepEqual(pods(), []);
  });

  it('accepts pods that end on their own, or that are replaced by one with the same name', async () => {
    world.pod('a', 'w1');
    world.pod('b', 'w1');
    world.kubernetes.onEvict = (pod: { metadata: { name: string } }) => {
      world.kubernetes.onEvict = () => undefined;
      const path = `/api/v1/namespaces/default/pods/${pod.metadata.name}`;
      world.clock.after(500, () => world.kubernetes.remove(path));
      throw new KubernetesError(pod.metadata.name === 'a' ? 404 : 409, 'NotFound', 'not found', 'POST');
    };
    await drain();
    assert.deepEqual(pods(), []);
  });

  it('fails immediately if an eviction can never succeed (two budgets for one pod)', async () => {
    world.pod('a', 'w1');
    world.kubernetes.onEvict = () => {
      throw new KubernetesError(500, '', 'This pod has more than one PodDisruptionBudget', 'POST');
    };
    await expectStepError(drain(), /refused to evict default\/a .*more than one/, /uncordoned/);
  });

  it('waits until volumes are detached, except those of pods that stay', async () => {
    const attach = (name: string, node: string): void =>
      world.kubernetes.put(`/apis/storage.k8s.io/v1/volumeattachments/${name}`, {
        spec: { nodeName: node, source: { persistentVolumeName: `pv-${name}` } },
      });
    attach('moving', 'w1');
    attach('staying', 'w1');
    attach('elsewhere', 'w2');
    world.kubernetes.put('/api/v1/namespaces/default/persistentvolumeclaims/logs', {
      spec: { volumeName: 'pv-staying' },
    });
    world.pod('ds', 'w1', {
      metadata: { ownerReferences: [{ kind: 'DaemonSet', name: 'logs', controller: true }] },
      spec: { nodeName: 'w1', volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'logs' } }] },
    });
    world.clock.after(7_000, () => world.kubernetes.remove('/apis/storage.k8s.io/v1/volumeattachments/moving'));
    await drain();
    assert.match(world.log, /1 volume is still attached: pv-moving/);
    assert.doesNotMatch(world.log, /pv-staying|pv-elsewhere/);
  });

  it('does not wait for the generic ephemeral volume of a DaemonSet pod', async () => {
    world.kubernetes.put('/apis/storage.k8s.io/v1/volumeattachments/cache', {
      spec: { nodeName: 'w1', source: { persistentVolumeName: 'pv-cache' } },
    });
    world.kubernetes.put('/api/v1/namespaces/default/persistentvolumeclaims/agent-cache', {
      metadata: { namespace: 'default' },
      spec: { volumeName: 'pv-cache' },
    });
    world.pod('agent', 'w1', {
      metadata: { ownerReferences: [{ kind: 'DaemonSet', name: 'agent', controller: true }] },
      spec: { volumes: [{ name: 'cache', ephemeral: {} }] },
    });
    world.set({ expendableVolumes: ['default/agent-cache@*'] });
    await drain();
  });

  it('fails if a volume is never detached', async () => {
    world.kubernetes.put('/apis/storage.k8s.io/v1/volumeattachments/stuck', { spec: { nodeName: 'w1' } });
    await expectStepError(drain(), /not detached within 300 s.*stuck/, /uncordoned/);
  });

  it('does nothing for a node that never joined', async () => {
    world.kubernetes.remove('/api/v1/nodes/w1');
    await drain();
    assert.match(world.log, /nothing to drain/);
  });

  it('drains a node that prox-ops did not cordon, and keeps it cordoned', async () => {
    const node = world.kubernetes.at('/api/v1/nodes/w1');
    world.kubernetes.put('/api/v1/nodes/w1', { ...node, spec: { unschedulable: true } });
    world.pod('bare', 'w1', { metadata: { ownerReferences: undefined } });
    await expectStepError(drain(), /stays cordoned/);
    assert.equal(cordoned(), true);
    world.kubernetes.remove('/api/v1/namespaces/default/pods/bare');
    await drain();
    assert.deepEqual(await rejoin(), { node: 'not cordoned by prox-ops' });
    assert.equal(cordoned(), true);
  });

  it('is safe to repeat after it has finished or was interrupted', async () => {
    world.pod('a', 'w1');
    await drain();
    await drain();
    w1.nextRun();
    await drain();
    assert.equal(world.node('w1').metadata.annotations?.['prox-ops.io/cordoned-by'], 'run-2');
  });

  describe('join', () => {
    for (const [title, meanwhile] of Object.entries({
      'that this run has cordoned': (): void => undefined,
      'that an interrupted run has cordoned': () => w1.nextRun(),
      'whose lease was deleted, because of our annotation': () => world.kubernetes.remove(LEASE),
    }))
      it(`uncordons a node ${title}`, async () => {
        await drain();
        meanwhile();
        assert.deepEqual(await rejoin(), { node: 'the node was uncordoned' });
        assert.equal(cordoned(), false);
      });

    it('does not change a node that was never drained', async () => {
      assert.deepEqual(await rejoin(), { node: 'not cordoned by prox-ops' });
      assert.deepEqual(world.kubernetes.writes, []);
    });
  });
});
