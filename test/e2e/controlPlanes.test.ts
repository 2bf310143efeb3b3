import assert from 'node:assert/strict';
import type { V1DaemonSet, V1Node } from '@kubernetes/client-node';
import { Connection } from '../../lab/kubernetes/connection';
import { editStack, generations, release } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const CONTROL_PLANES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3'];
const WORKER = 'k8s-work-1';
const PROXY = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy';

describe('API servers, taints and the manifests of Talos', function () {
  this.timeout(900_000);
  let engine: EngineLab;
  let api: Connection;

  before(async () => {
    const rollout = { healthPasses: 1, strategy: 'replace', nodeReadyTimeout: 60, maxRemediations: 0 };
    engine = await EngineLab.start({
      base: 174,
      nodes: [...CONTROL_PLANES, WORKER, 'k8s-work-2', 'k8s-work-3'],
      rollout,
    });
    set(['prox-ops:cluster', 'cni'], 'flannel');
    set(['prox-ops:nodes', WORKER, 'taints'], { first: 'PreferNoSchedule' });
    await release(engine, 'v1.12.4');
    await run('up');
    await engine.lab.armed();
    api = new Connection(await engine.lab.parts.kubernetes.observerKubeconfig());
  });

  after(async () => {
    api?.close();
    await engine?.close();
  });

  it('restarts one API server at a time in a direct pulumi up, and changes taints and labels', async () => {
    const worker = () => api.get<V1Node>(`/api/v1/nodes/${WORKER}`);
    assert.deepEqual((await worker()).spec?.taints, [{ key: 'first', effect: 'PreferNoSchedule' }]);
    set(['prox-ops:nodes', WORKER, 'taints'], { second: 'yes:PreferNoSchedule' });
    set(['prox-ops:nodes', WORKER, 'labels', 'zone'], 'b');
    set(['prox-ops:talos', 'patches', 'controlplane'], [{ cluster: { apiServer: { extraArgs: { v: '2' } } } }]);
    const stopped = await withoutGap(async () => {
      const up = await engine.pulumi(['up', '--yes', '--skip-preview']);
      assert.equal(up.code, 0, up.output);
    });
    assert.deepEqual(stopped, CONTROL_PLANES);
    const { spec, metadata } = await worker();
    assert.deepEqual(spec?.taints, [{ key: 'second', value: 'yes', effect: 'PreferNoSchedule' }]);
    assert.equal(metadata?.labels?.['zone'], 'b');
  });

  it('updates an old kube-proxy, and keeps what others have set', async () => {
    const pod = async () => (await api.get<V1DaemonSet>(PROXY)).spec!.template.spec!;
    const change = (manager: string, spec: object) =>
      api.patch(`${PROXY}?fieldManager=${manager}`, 'strategic', { spec: { template: { spec } } });
    const { name, image } = (await pod()).containers[0]!;
    await change('talos', { containers: [{ name, image: 'registry.k8s.io/kube-proxy:v1.20.0' }] });
    await change('kubectl-edit', { priorityClassName: 'system-cluster-critical' });
    assert.match((await engine.proxOps('verify')).output, /kube-proxy:v1\.20\.0/);
    assert.match(await run('roll', '--yes'), /updating kube-proxy from/);
    const { containers, priorityClassName } = await pod();
    assert.deepEqual([containers[0]?.image, priorityClassName], [image, 'system-cluster-critical']);
  });

  it('rolls back a control plane whose API server crashes, and touches no other', async () => {
    await release(engine, 'v1.12.5');
    const before = generations(engine);
    engine.lab.faults.set('api-server-crashes', 'k8s-ctrl-1', 1);
    await withoutGap(async () => {
      const roll = await engine.proxOps('roll', '--yes', '--role', 'controlplane');
      assert.equal(roll.code, 3, roll.output);
      assert.match(roll.output, /still waiting for its API server[^]*rolled back/);
    });
    const replaced = Object.entries(generations(engine)).filter(([node, generation]) => generation !== before[node]);
    assert.deepEqual(
      replaced.map(([node]) => node),
      ['k8s-ctrl-1'],
    );
    await assertInvariants(engine);
  });

  function set(path: string[], value: unknown): void {
    editStack(engine, (document) => document.setIn(['config', ...path], value));
  }

  async function run(...args: string[]): Promise<string> {
    const { code, output } = await engine.proxOps(...args);
    assert.equal(code, 0, output);
    return output;
  }

  /** Asserts that two API servers always serve, one of them at the VIP. @returns the nodes whose API server stopped. */
  async function withoutGap(act: () => Promise<void>): Promise<string[]> {
    const { world, parts } = engine.lab;
    const gaps: object[] = [];
    const stopped = new Set<string>();
    const stop = world.events.subscribe((event) => {
      if (event.type !== 'machine.static-pods' && event.type !== 'machine.vip') return;
      if (event.type === 'machine.static-pods' && !event.serves) stopped.add(event.node);
      const serving = parts.talos.apiServers();
      if (serving.length < 2 || !serving.some(({ holdsVip }) => holdsVip)) gaps.push(event);
    });
    await act().finally(stop);
    assert.deepEqual(gaps, []);
    return [...stopped].sort();
  }
});
