import assert from 'node:assert/strict';
import type { V1ObjectMeta, V1Pod } from '@kubernetes/client-node';
import { KubernetesClient } from '@prox-ops/operations/clients/kubernetes';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { resumeKustomizations, suspendKustomizations } from '@prox-ops/operations/systems/flux/suspension';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseKustomizations } from '../../../config/values/kustomizations';
import type { Connection } from '../../../lab/kubernetes/connection.js';
import { LAB_USERS } from '../../../lab/kubernetes/index.js';
import { applyWorkloads, workloadsSettled } from '../../../lab/kubernetes/workloads/index.js';
import {
  AUDIT_POLICY,
  type Invariant,
  type KubernetesSink,
  type KubernetesSource,
  LiveKubernetes,
  SafetyMonitor,
} from '../../../lab/monitor/index.js';
import { findBinaries, plan, Stage } from '../kubernetes/support.js';

/** Forwards all events, and lets a test wait for them. */
class ObservedKubernetes implements KubernetesSource {
  private readonly waiting = new Set<() => void>();
  leased: string[] = [];
  readonly cordoned = new Set<string>();

  constructor(private readonly source: KubernetesSource) {}

  start(sink: KubernetesSink): void {
    this.source.start({
      ...sink,
      budget: (key, status) => sink.budget(key, status),
      pod: (key, labels) => sink.pod(key, labels),
      lease: (nodes) => sink.lease((this.leased = nodes)),
      node: (name, status) => {
        sink.node(name, status);
        if (status?.cordoned) this.cordoned.add(name);
        else this.cordoned.delete(name);
        for (const check of this.waiting) check();
      },
    });
  }

  readNode(name: string) {
    return this.source.readNode(name);
  }

  readLease() {
    return this.source.readLease();
  }

  stop(): void {
    this.source.stop();
  }

  whenCordoned(...names: string[]): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (names.length !== this.cordoned.size || !names.every((name) => this.cordoned.has(name))) return;
        this.waiting.delete(check);
        resolve();
      };
      this.waiting.add(check);
      check();
    });
  }
}

describe('on a real Kubernetes API', () => {
  let stage: Stage;
  let api: Connection;
  let monitor: SafetyMonitor;
  let source: ObservedKubernetes;

  before(async () => {
    stage = new Stage(108, await findBinaries(), { auditPolicy: AUDIT_POLICY });
    const nodes = plan(stage.network, 1, 2);
    api = await stage.start(nodes);
    monitor = new SafetyMonitor({
      runLogs: [],
      proxmoxParts: () => new Set(),
      placeOfVm: () => undefined,
      proxmoxTokenId: 'prox-ops@pve!lab',
      events: stage.world.events,
      now: () => Date.now(),
      auditLog: stage.cluster.auditLog,
      labUsers: LAB_USERS,
    });
    source = new ObservedKubernetes(new LiveKubernetes(await stage.cluster.observerKubeconfig()));
    monitor.connect(source);
    await applyWorkloads(
      await stage.cluster.observerKubeconfig(),
      nodes.map(({ name, role }) => ({ name, role, gpus: 0 })),
      { address: stage.network.control, port: stage.network.ports.ingress },
    );
    await workloadsSettled(await stage.cluster.observerKubeconfig(), AbortSignal.timeout(300_000));
    for (const [index, { name, role, address }] of nodes.entries()) {
      const vm = { vmid: 8001 + index, name, host: 'odin', generation: index };
      stage.world.events.emit({ type: 'vm.created', ...vm, uuid: `u${index}`, template: false });
      stage.world.events.emit({ type: 'vm.started', ...vm });
      const release = { talosVersion: 'v1.12.0', schematic: 's', kubelet: 'v1.34.1' };
      stage.world.events.emit({ type: 'machine.running', vmid: vm.vmid, node: name, address, role, ...release });
    }
    monitor.arm(nodes.map(({ name, role }, index) => ({ name, role, vmid: 8001 + index, uuid: `u${index}` })));
  });

  after(async () => {
    await monitor.close();
    await stage.close();
  });

  const cordon = (name: string, unschedulable: boolean | null) =>
    api.patch(`/api/v1/nodes/${name}`, 'merge', { spec: { unschedulable } });

  const violated = async (): Promise<Invariant[]> => {
    const { invariants } = await monitor.judgement();
    return invariants.filter(({ holds }) => !holds).map(({ invariant }) => invariant);
  };

  const webPod = async (): Promise<V1Pod> => {
    const { items } = await api.get<{ items: V1Pod[] }>('/api/v1/namespaces/shop/pods');
    // An evicted pod may still be listed while it terminates, and be deleted before the next request.
    const pod = items.find(
      ({ metadata }) => metadata?.labels?.['app.kubernetes.io/name'] === 'web' && !metadata.deletionTimestamp,
    );
    assert.ok(pod, 'the workloads have a pod of web');
    return pod;
  };

  it('the safety monitor sees the nodes of the rollout lease, and no other lease', async () => {
    const create = (name: string, annotations: object) =>
      api.create('/apis/coordination.k8s.io/v1/namespaces/default/leases', { metadata: { name, annotations } });
    await create('other', { 'prox-ops.io/node': 'control-1' });
    await create('prox-ops-rollout', { 'prox-ops.io/node': 'worker-1', 'prox-ops.io/mates': '[{"node":"worker-2"}]' });
    assert.deepEqual(await source.readLease(), ['worker-1', 'worker-2']);
    while (source.leased.length === 0) await sleep(20);
    assert.deepEqual(source.leased, ['worker-1', 'worker-2']);
  });

  it('the safety monitor reports nothing for a cordon, an eviction and an uncordon', async () => {
    await cordon('worker-1', true);
    await source.whenCordoned('worker-1');
    const { name, namespace } = (await webPod()).metadata ?? {};
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
    await api.create(`/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction);
    await cordon('worker-1', null);
    await source.whenCordoned();
    assert.deepEqual(await violated(), []);
    assert.equal((await monitor.judgement()).complete, true);
  });

  it('the safety monitor reports a pod that was deleted around the eviction API, with the user', async () => {
    // While the evicted pod has no successor, the deletion would break the budget, too.
    type Budget = { status: { disruptionsAllowed: number } };
    const budget = () => api.get<Budget>('/apis/policy/v1/namespaces/shop/poddisruptionbudgets/web');
    while ((await budget()).status.disruptionsAllowed === 0) await sleep(20);
    const { name } = (await webPod()).metadata ?? {};
    await api.delete(`/api/v1/namespaces/shop/pods/${name}`);
    // The API server may write its audit log after it has answered.
    while ((await violated()).length === 0) await sleep(10);
    const verdict = (await monitor.judgement()).invariants.find(({ invariant }) => invariant === 'I4');
    assert.deepEqual(
      verdict?.violations.map(({ what }) => what),
      [`admin deleted pod shop/${name} around the eviction API`],
    );
  });

  it('the safety monitor reports a second node that is cordoned', async () => {
    await cordon('worker-1', true);
    await source.whenCordoned('worker-1');
    await cordon('worker-2', true);
    await source.whenCordoned('worker-1', 'worker-2');
    const verdict = (await monitor.judgement()).invariants.find(({ invariant }) => invariant === 'I1');
    assert.match(verdict?.violations[0]?.what ?? '', /worker-2 .*cordoned.* while worker-1 \(cordoned\)/);
  });

  it('the Flux operator does not resume a Kustomization that prox-ops has suspended', async () => {
    const [name] = parseKustomizations(['flux-system']);
    assert.ok(name);
    const path = `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${name.namespace}/kustomizations/${name.name}`;
    const apply = async (): Promise<{ metadata: V1ObjectMeta; spec: { suspend?: boolean } }> =>
      api.patch(`${path}?fieldManager=flux-operator&force=true`, 'apply', {
        apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
        kind: 'Kustomization',
        metadata: name,
        spec: { interval: '10m0s', path: 'clusters/home', prune: true },
      });
    await apply();
    const client = new KubernetesClient(await stage.cluster.adminKubeconfig(), realClock);
    await suspendKustomizations(client, [name], 'run');
    const { metadata, spec } = await apply();
    assert.equal(spec.suspend, true);
    // The operator takes back what these have changed.
    const own = metadata.managedFields?.find(({ fieldsV1 }) => JSON.stringify(fieldsV1).includes('f:suspend'));
    assert.doesNotMatch(own?.manager ?? 'flux', /^(kubectl|flux$|helm$|kustomize-controller$|before-first-apply)/);
    assert.deepEqual(await resumeKustomizations(client), ['flux-system/flux-system']);
    assert.equal((await apply()).spec.suspend, undefined);
    await api.delete(path);
  });
});
