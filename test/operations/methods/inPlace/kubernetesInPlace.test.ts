import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { KubernetesUpdate } from '../../../../operations/src/methods/inPlace/kubernetesInPlace';
import type { KubernetesPart } from '../../../../operations/src/runtime/contract/nodeChange';
import { changeKubernetes, type InPlaceResult } from '../../support/inPlace';
import { expectStepError } from '../../support/expectStepError';
import { RELEASE, World } from '../../support/world';

const NEW = { ...RELEASE, kubernetes: 'v1.37.0' };
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

describe('a Kubernetes update on a running machine', () => {
  let world: World;
  let phases: string[];

  beforeEach(() => {
    world = new World();
    world.set({ nodeReadyTimeout: 60 });
    phases = [];
    for (const name of COMPONENTS) show(name, RELEASE.kubernetes);
  });

  /** Adds or updates a static pod of c1. */
  function show(name: string, version: string, ready = true): void {
    world.kubernetes.put(`/api/v1/namespaces/kube-system/pods/${name}-c1`, {
      metadata: { namespace: 'kube-system', annotations: { 'kubernetes.io/config.mirror': version } },
      spec: { nodeName: 'c1', containers: [{ name, image: `registry.k8s.io/${name}:${version}` }] },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
    });
  }

  function kubelet(node: string, version: string): void {
    const path = `/api/v1/nodes/${node}`;
    const found = world.kubernetes.at(path);
    const nodeInfo = { ...found.status.nodeInfo, kubeletVersion: version };
    world.kubernetes.put(path, { ...found, status: { ...found.status, nodeInfo } });
  }

  function change(node: string, part: KubernetesPart, apply: () => Promise<void>): Promise<InPlaceResult> {
    const { ctx, deps } = world.run('run-1');
    const onPhase = (phase: string, state: string): void => void (state === 'finished' && phases.push(phase));
    const inputs = { ...world.inputs(node), release: NEW };
    return world.clock.run(changeKubernetes(inputs, { part, apply }, { ctx, deps, onPhase }));
  }

  function free(): boolean {
    return world.lease()?.spec['holderIdentity'] === '';
  }

  it('waits until all static pods of a control plane run the new version, without a drain', async () => {
    const changed = await change('c1', 'control plane', async () => {
      for (const [index, name] of COMPONENTS.entries()) {
        world.clock.after(1_000 * (index + 1), () => show(name, NEW.kubernetes, false));
        world.clock.after(5_000 * (index + 1), () => show(name, NEW.kubernetes));
      }
      return Promise.resolve();
    });
    assert.deepEqual(changed, { outcome: 'changed' });
    assert.deepEqual(phases, ['preflight', 'change', 'join', 'health']);
    assert.match(world.log, /kube-controller-manager runs v1\.36\.3/);
    assert.match(world.log, /kube-scheduler runs v1\.37\.0 and is not ready/);
    assert.deepEqual(world.talos.writes, []);
    assert.notEqual(world.node('c1').spec?.unschedulable, true);
    assert.ok(free());
  });

  it('waits until the node is Ready with the new kubelet, without a drain', async () => {
    world.pod('web-1', 'w1');
    world.linstor.replica('pvc-1', 'w1');
    const changed = await change('w1', 'kubelet', async () => {
      world.clock.after(2_000, () => world.ready('w1', false));
      world.clock.after(3_000, () => kubelet('w1', NEW.kubernetes));
      world.clock.after(9_000, () => world.ready('w1', true));
      return Promise.resolve();
    });
    assert.deepEqual(changed, { outcome: 'changed' });
    assert.match(world.log, /waiting: the node is not Ready yet/);
    assert.ok(!world.kubernetes.writes.some((write) => write.includes('eviction') || write.includes('/nodes/')));
    assert.deepEqual(world.linstor.writes, []);
    assert.ok(free());
  });

  it('changes nothing if another node is not Ready', async () => {
    world.ready('w3', false);
    const { outcome, why } = await change('w1', 'kubelet', () => assert.fail('applied'));
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /while w3 is unhealthy\. w3 is not Ready/);
    assert.deepEqual(phases, []);
    assert.ok(free());
  });

  it('releases the lease if the machine rejects the configuration', async () => {
    const { outcome, why } = await change('w1', 'kubelet', () =>
      Promise.reject(new Error('InvalidArgument: no such image')),
    );
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /no such image/);
    assert.ok(free());
  });

  it('keeps the lease if the kubelet does not return, and resumes when it is repeated', async () => {
    const stopped = change('w1', 'kubelet', () => Promise.resolve());
    await expectStepError(stopped, /kubelet v1\.37\.0 within 60 s.*reports v1\.36\.3/, /prox-ops roll/);
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/node'], 'w1');
    kubelet('w1', NEW.kubernetes);
    assert.deepEqual(await change('w1', 'kubelet', () => Promise.resolve()), { outcome: 'changed' });
    assert.ok(free());
  });

  it('waits while the API server restarts', async () => {
    const changed = await change('c1', 'control plane', async () => {
      world.kubernetes.down = true;
      world.clock.after(5_000, () => {
        world.kubernetes.down = false;
        for (const name of COMPONENTS) show(name, NEW.kubernetes);
      });
      return Promise.resolve();
    });
    assert.deepEqual(changed, { outcome: 'changed' });
  });

  const savedFile = (): string => /snapshot verified: (\S+)/.exec(world.log)?.[1] ?? '';

  it('has a verified snapshot of etcd before the API server changes', async () => {
    const changed = await change('c1', 'control plane', () => {
      assert.ok(existsSync(savedFile()));
      return Promise.resolve(COMPONENTS.forEach((name) => show(name, NEW.kubernetes)));
    });
    assert.deepEqual(changed, { outcome: 'changed' });
  });

  it('keeps the API server as it is if the snapshot is damaged', async () => {
    world.talos.snapshot = Buffer.from('damaged');
    const { outcome, why } = await change('c1', 'control plane', () => assert.fail('applied'));
    assert.equal(outcome, 'restored');
    assert.match(why ?? '', /not a complete etcd snapshot/);
    assert.ok(free());
  });

  it('saves no snapshot for a kubelet', async () => {
    await change('c1', 'kubelet', () => Promise.resolve(kubelet('c1', NEW.kubernetes)));
    assert.equal(savedFile(), '');
  });

  for (const withoutApi of [false, true])
    it(`is rolled back without a snapshot, and says so (${withoutApi ? 'etcd is silent' : 'it is damaged'})`, async () => {
      if (withoutApi) world.talos.etcdStatus = () => Promise.reject(new Error('no answer'));
      else world.talos.snapshot = Buffer.from('damaged');
      let isApplied = false;
      const apply = (): Promise<void> => Promise.resolve(void (isApplied = true));
      const inputs = { ...world.inputs('c1'), release: RELEASE };
      const back = new KubernetesUpdate(inputs, world.run('run-1'), { part: 'control plane', apply }, { withoutApi });
      await world.clock.run(back.leave().then(() => back.change()));
      assert.ok(isApplied);
      assert.match(world.log, /continuing without an etcd snapshot/);
    });
});
