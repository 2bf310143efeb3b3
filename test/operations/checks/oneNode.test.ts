import assert from 'node:assert/strict';
import { runChecks } from '../../../operations/src/checks/runner';
import { ClusterView } from '../../../operations/src/cluster/view';
import { readSigns } from '../../../operations/src/diagnosis/signs/readSigns';
import { LivedIn } from '../storage/livedIn';
import { NO_NODE } from '../support/controllers';
import { addressOf, type World } from '../support/world';

describe('the health of one node', () => {
  let cluster: LivedIn;
  let world: World;

  beforeEach(() => ({ world } = cluster = new LivedIn()));

  const summary = async (only: string): Promise<string> => {
    const report = await world.clock.run(runChecks({ ...(await cluster.context()), only }));
    return report.ok ? 'ok' : report.summary;
  };
  const logs = async (name: string) => {
    const { session, access, clock } = await cluster.context();
    const members = [
      { name, role: name.startsWith('c') ? 'controlplane' : 'worker', address: addressOf(name) } as const,
    ];
    const view = new ClusterView(session, access.controlPlanes);
    const request = { view, clock, members, unwell: [name], leaseNamespace: 'kube-system', redact: String };
    return (await readSigns(request)).logs.get(name)!;
  };
  const crashing = {
    conditions: [],
    containerStatuses: [
      { name: 'app', state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated: { exitCode: 1 } } },
      { name: 'never-started', state: { waiting: { reason: 'ImagePullBackOff' } } },
      { name: 'proxy', ready: true, state: { running: {} } },
    ],
  };

  it('does not depend on other nodes, their pods, or pods without a node', async () => {
    world.ready('w2', false);
    world.pod('shop', 'w3', { status: crashing });
    const old = { creationTimestamp: '2020-01-01T00:00:00Z' };
    world.pod('waiting', '', { metadata: old, spec: { nodeName: undefined }, status: NO_NODE });
    assert.equal(await summary('w1'), 'ok');
    assert.match(await summary('w2'), /w2 is not Ready/);
    assert.match(await summary('w3'), /default\/shop: CrashLoopBackOff/);
  });

  it('fails for a node that is cordoned, or that Kubernetes does not list', async () => {
    world.kubernetes.at('/api/v1/nodes/w1').spec.unschedulable = true;
    assert.match(await summary('w1'), /w1: cordoned/);
    world.kubernetes.remove('/api/v1/nodes/w2');
    assert.match(await summary('w2'), /Kubernetes has no node w2/);
  });

  it('names each failing container of an application there, and does not read its log', async () => {
    world.pod('shop', 'w1', { status: crashing });
    world.pod('other', 'w2', { status: crashing });
    world.machine('w1').logs = { 'default/shop:app': ['no connection to redis://:hunter2@cache'] };
    const command = 'kubectl logs -n default shop -c app --previous';
    assert.deepEqual(await logs('w1'), [{ source: 'default/shop:app', lines: [], command }]);
  });

  it("shows the log of a static pod only if it is one of Talos' own", async () => {
    const lines = Array.from({ length: 12 }, (_, index) => `line ${index}`);
    const metadata = { namespace: 'kube-system', annotations: { 'kubernetes.io/config.mirror': 'a' } };
    const [own, added] = ['kube-system/kube-scheduler-c1:kube-scheduler', 'kube-system/tunnel-c1:tunnel'];
    for (const name of ['kube-scheduler', 'tunnel'])
      world.kubernetes.put(`/api/v1/namespaces/kube-system/pods/${name}-c1`, {
        metadata: { ...metadata, name: `${name}-c1` },
        spec: { nodeName: 'c1' },
        status: { ...crashing, containerStatuses: [{ ...crashing.containerStatuses[0], name }] },
      });
    world.machine('c1').logs = { [own]: [...lines, ''], [added]: lines };
    assert.deepEqual(
      (await logs('c1')).map((log) => [log.source, log.lines]),
      [
        [own, lines],
        [added, []],
      ],
    );
  });

  it('shows the log of the kubelet, etcd or the API server if that fails', async () => {
    const sources = async (name: string) => (await logs(name)).map(({ source }) => source);
    world.ready('w1', false);
    world.machine('c1').loseMember();
    world.machine('c2').apiTrouble = 'not ready';
    assert.deepEqual(await Promise.all(['w1', 'c1', 'c2', 'c3'].map(sources)), [
      ['kubelet'],
      ['etcd'],
      ['kube-system/kube-apiserver-c2:kube-apiserver'],
      [],
    ]);
  });

  it('shows the log of etcd on a learner', async () => {
    world.machine('c2').member!.learner = true;
    assert.ok((await logs('c2')).some(({ source }) => source === 'etcd'));
  });

  it('says why a log could not be read', async () => {
    world.ready('w1', false);
    world.machine('w1').reachable = false;
    assert.match((await logs('w1'))[0]?.trouble ?? '', /connection refused/);
  });
});
