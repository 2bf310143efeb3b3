import assert from 'node:assert/strict';
import type { NodeChange } from '../../../../../operations/src/preflight/request';
import { apiServerDowngrades } from '../../../../../operations/src/preflight/rules/versions/apiServerDowngrade';
import {
  assertBlocks,
  blockers,
  budget,
  cluster,
  NODES,
  preflight,
  change,
  type ChangeFields,
} from '../../../support/preflight';
import type { World } from '../../../support/world';
import type { KubernetesPart } from '../../../../../operations/src/runtime/contract/nodeChange';

describe('preflight: versions', () => {
  let world: World;

  const web = { metadata: { labels: { app: 'web' } } };

  beforeEach(() => {
    world = cluster();
  });

  function staticPod(node: string, name: string, version: string, ...flags: string[]): void {
    const container = { name, image: `registry.k8s.io/${name}:${version}`, command: [name, ...flags] };
    world.kubernetes.put(`/api/v1/namespaces/kube-system/pods/${name}-${node}`, {
      metadata: { namespace: 'kube-system', annotations: { 'kubernetes.io/config.mirror': 'x' } },
      spec: { nodeName: node, containers: [container] },
    });
  }

  it('blocks skipped minor releases of Talos, and kubelets that are newer than an API server', async () => {
    const skipped = change(world, 'w1', { release: { talos: 'v1.15.0', kubernetes: 'v1.36.3' } });
    assertBlocks(await preflight(world, [skipped]), 'talos-minor-skipped', 'v1.13.0 -> v1.15.0');
    const beyond = change(world, 'w1', { release: { talos: 'v2.1.0', kubernetes: 'v1.36.3' } });
    const path = (await preflight(world, [beyond])).find(({ object }) => object === 'Talos');
    assert.equal(path?.expected, 'one minor release at a time, so v2.0 first');
    staticPod('c1', 'kube-apiserver', 'v1.36.3');
    const release = { talos: 'v1.13.0', kubernetes: 'v1.37.0' };
    assertBlocks(await preflight(world, [change(world, 'w1', { release })]), 'kubelet-too-new', 'kubelet v1.37.0');
    assert.deepEqual(
      blockers(await preflight(world, [change(world, 'c1', { release }), change(world, 'w1', { release })])),
      [],
    );
  });

  it('blocks in-place updates of kubelets before all API servers, and downgrades, but ignores problems of a drain', async () => {
    for (const name of ['c1', 'c2']) staticPod(name, 'kube-apiserver', 'v1.36.3');
    world.pod('web-1', 'w1', web);
    budget(world, 'web', { disruptionsAllowed: 0, expectedPods: 1, currentHealthy: 1, desiredHealthy: 1 });
    const part = (name: string, what: KubernetesPart, kubernetes = 'v1.37.0') =>
      change(world, name, { action: 'kubernetes', part: what, release: { talos: 'v1.13.0', kubernetes } });
    const servers = ['c1', 'c2'].map((name) => part(name, 'control plane'));
    assert.deepEqual(blockers(await preflight(world, [...servers, part('c1', 'kubelet'), part('w1', 'kubelet')])), []);
    const early = [servers[0]!, part('c1', 'kubelet'), servers[1]!];
    assertBlocks(await preflight(world, early), 'kubelet-too-new', 'v1.37.0', 'c2 is v1.36.3');
    const only = (...how: Parameters<typeof part>) => preflight(world, [part(...how)]);
    assertBlocks(await only('w1', 'kubelet', 'v1.35.9'), 'kubernetes-downgrade', 'v1.36.3 -> v1.35.9');
    assertBlocks(await only('c1', 'control plane', 'v1.38.0'), 'api-server-skew', 'v1.38.0', 'c1 is v1.36.3');
    world.kubernetes.at('/api/v1/nodes/w2').status.nodeInfo.kubeletVersion = 'v1.33.0';
    assertBlocks(await only('c1', 'control plane'), 'kubelet-too-old', 'w2 is v1.33.0');
  });

  it('blocks new settings that would give an API server an older minor release, unless they keep its release', async () => {
    for (const name of ['c1', 'c2']) staticPod(name, 'kube-apiserver', 'v1.37.0');
    const older = { action: 'apply', release: { talos: 'v1.13.0', kubernetes: 'v1.36.3' } } as const;
    assertBlocks(await preflight(world, [change(world, 'c1', older)]), 'api-server-downgrade', 'v1.37.0 -> v1.36.3');
    for (const keeps of [{ keepsRelease: true }, { edits: ['hardware'] }] satisfies ChangeFields[])
      assert.deepEqual(blockers(await preflight(world, [change(world, 'c1', { ...older, ...keeps })])), []);
  });

  it('lets a rollback take back the only node if it has failed, or was just upgraded', () => {
    staticPod('c1', 'kube-apiserver', 'v1.36.3');
    const node = world.kubernetes.at('/api/v1/nodes/c1');
    node.metadata.labels = { 'node-role.kubernetes.io/control-plane': '' };
    const state = {
      nodes: [node],
      pods: [world.kubernetes.at('/api/v1/namespaces/kube-system/pods/kube-apiserver-c1')],
    };
    const changes = [change(world, 'c1', { release: { talos: 'v1.13.0', kubernetes: 'v1.35.2' } })];
    const severity = (command: 'roll' | 'rollback', lastUpgraded?: string, unfinished?: string[]) =>
      apiServerDowngrades(
        { changes, settings: world.inputs('c1').settings, command, lastUpgraded },
        state,
        unfinished,
      )[0]?.severity;
    assert.deepEqual(
      [severity('roll', undefined, ['c1']), severity('rollback', 'c1'), severity('rollback'), severity('roll', 'c1')],
      ['warning', 'warning', 'blocker', 'blocker'],
    );
  });

  it('blocks flags, feature gates and plugins that the new Kubernetes release has removed', async () => {
    const pod = (name: string, ...flags: string[]) => staticPod('c1', name, 'v1.31.4', ...flags);
    for (const name of NODES) world.kubernetes.at(`/api/v1/nodes/${name}`).status.nodeInfo.kubeletVersion = 'v1.31.4';
    pod('kube-apiserver', '--feature-gates=KMSv2=true,InPlacePodVerticalScaling=true', '--v=2');
    const to = (kubernetes: string, name = 'c1') => [
      change(world, name, { release: { talos: 'v1.13.0', kubernetes } }),
    ];
    const findings = async (changes: NodeChange[]) =>
      (await preflight(world, changes))
        .filter(({ code, severity }) => code === 'kubernetes-setting-removed' && severity === 'blocker')
        .map(({ found }) => found);
    assert.deepEqual(await findings(to('v1.31.9')), []);
    assert.deepEqual(await findings(to('v1.32.1')), ['kube-apiserver: feature gate KMSv2']);
    pod('kube-apiserver', '--v=2');
    pod('kube-scheduler', '--feature-gates=NodeOutOfServiceVolumeDetach=true');
    assert.match((await findings(to('v1.32.1'))).join(), /kube-scheduler: feature gate NodeOutOfServiceVolumeDetach/);
    pod('kube-scheduler');
    assert.deepEqual(await findings(to('v1.32.1')), []);
  });

  it('reports objects of removed kinds once', async () => {
    for (const name of ['c1', 'c2', 'c3']) staticPod(name, 'kube-apiserver', 'v1.31.4');
    const found = async (kubernetes: string, action: NodeChange['action'] = 'kubernetes') => {
      const part = action === 'kubernetes' ? ({ part: 'control plane' } as const) : {};
      const release = { talos: 'v1.13.0', kubernetes };
      const changes = ['c1', 'c2', 'c3'].map((name) => change(world, name, { action, ...part, release }));
      const all = await preflight(world, changes);
      return all.filter(({ code }) => code === 'kubernetes-kind-removed');
    };
    assert.deepEqual(await found('v1.32.1'), []);
    const kind = '/apis/resource.k8s.io/v1alpha3/namespaces/default/podschedulingcontexts';
    for (const name of ['one', 'two']) world.kubernetes.put(`${kind}/${name}`, { metadata: { namespace: 'default' } });
    assert.deepEqual(await found('v1.31.9'), []);
    for (const action of ['kubernetes', 'replace'] as const) {
      const [finding, ...more] = await found('v1.32.1', action);
      assert.deepEqual([finding?.severity, finding?.node, more], ['blocker', 'c1', []]);
      assert.match(finding?.message ?? '', /Kubernetes v1\.32 /);
      assert.equal(finding?.found, '2 podschedulingcontexts.v1alpha3.resource.k8s.io');
    }
  });
});
