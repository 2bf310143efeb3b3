import assert from 'node:assert/strict';
import { CHECKS, awaitHealthy, runChecks, type HealthReport } from '../../../operations/src/checks/runner';
import { type Check, fail, pass, skipped } from '../../../operations/src/cluster/check';
import { afterChange } from '../../../operations/src/checks/workloads';
import { World } from '../support/world';
import { contextOf, resultText } from './context';

describe('health checks', () => {
  let world: World;

  beforeEach(() => void (world = new World()));

  const look = async (id: string): Promise<string> => {
    const check = CHECKS.find((candidate) => candidate.id === id) ?? assert.fail(id);
    return resultText(await world.clock.run(check.run(contextOf(world))));
  };
  const conditions = (ready: boolean, message = ''): object => ({
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', message }],
  });

  it('have the order of the requirement', () => {
    assert.deepEqual(
      CHECKS.map(({ id }) => id),
      ['nodes', 'pods', 'storage', 'longhorn', 'flux', 'dns', 'network', 'gpu'],
    );
  });

  it('say that they wait for no workloads after the change of a node that was down', async () => {
    const down = { node: 'w1', from: '', workloads: {}, daemons: [], devices: {}, drivers: [] };
    for (const records of [[down], []]) {
      const report = await world.clock.run(runChecks(contextOf(world), afterChange([], records)));
      assert.deepEqual(
        report.checks.map(({ id, result }) => [id, result.outcome]),
        [['workloads', 'skipped']],
      );
    }
  });

  describe('nodes', () => {
    it('pass if all are Ready', async () => assert.equal(await look('nodes'), 'pass: 6 nodes Ready, 3 voters in etcd'));

    it('fail if one is not Ready, under pressure or cordoned by prox-ops', async () => {
      world.ready('w1', false);
      world.kubernetes.at('/api/v1/nodes/w2').status.conditions.push({ type: 'DiskPressure', status: 'True' });
      world.kubernetes.at('/api/v1/nodes/w3').metadata.annotations = { 'prox-ops.io/cordoned-by': 'x' };
      assert.equal(await look('nodes'), 'fail: w1 is not Ready; w2: DiskPressure; w3: cordoned by prox-ops');
    });

    it('fail if a control plane has no healthy etcd voter', async () => {
      world.machine('c3').loseMember();
      assert.match(await look('nodes'), /^fail: 10\.0\.0\.3: .*not running; 2 members for 3 control planes$/);
      Object.assign(world.machine('c2').member ?? {}, { learner: true });
      assert.match(await look('nodes'), /etcd member c2 is still a learner/);
    });

    it('do not wait for a control plane whose VM is gone, but for every other one', async () => {
      world.machine('c3').reachable = false;
      world.ready('c3', false);
      world.set({ goneNodes: ['c3'] });
      const nodes = async (): Promise<string> =>
        resultText(await world.clock.run(CHECKS[0]!.run({ ...contextOf(world), away: ['c3'], excused: ['c3'] })));
      assert.match(await nodes(), /^pass: .* 2 voters in etcd$/);
      world.machine('c2').reachable = false;
      assert.match(await nodes(), /^fail: etcd member c2 is not healthy/);
      world.machine('c2').reachable = true;
      world.set({ goneNodes: [] });
      assert.match(await nodes(), /^fail: etcd member c3 is not healthy/);
    });

    it('report a node that is not Ready even if etcd does not answer', async () => {
      world.ready('w1', false);
      for (const name of ['c1', 'c2', 'c3']) world.machine(name).reachable = false;
      assert.match(await look('nodes'), /^fail: w1 is not Ready; No control plane lists the members of etcd/);
    });
  });

  describe('pods', () => {
    it('pass if they run, have finished, are terminating or were just created', async () => {
      world.pod('a', 'w1');
      world.pod('job', 'w1', { status: { phase: 'Succeeded', conditions: [] } });
      world.pod('old', 'w1', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' }, status: { phase: 'Pending' } });
      world.pod('new', 'w1', { status: { phase: 'Pending', conditions: [] } });
      assert.equal(await look('pods'), 'pass: 4 pods');
    });

    it('fail with CrashLoopBackOff, also of an init container', async () => {
      const waiting = [{ name: 'x', state: { waiting: { reason: 'CrashLoopBackOff' } } }];
      world.pod('a', 'w1', { status: { containerStatuses: waiting } });
      world.pod('b', 'w1', { status: { initContainerStatuses: waiting } });
      assert.equal(await look('pods'), 'fail: default/a: CrashLoopBackOff; default/b: CrashLoopBackOff');
    });

    it('fail if they are Pending for more than 5 minutes', async () => {
      world.pod('a', 'w1', { status: { phase: 'Pending', conditions: [] } });
      await world.clock.pass(6 * 60_000);
      assert.equal(await look('pods'), 'fail: default/a: Pending for 6 min');
    });

    it('fail if they are not Ready only in critical namespaces', async () => {
      world.pod('a', 'w1', { status: conditions(false) });
      world.kubernetes.put('/api/v1/namespaces/kube-system/pods/proxy', {
        metadata: { namespace: 'kube-system', ownerReferences: [{ kind: 'DaemonSet', name: 'p' }] },
        status: { phase: 'Running', ...conditions(false) },
      });
      assert.equal(await look('pods'), 'fail: kube-system/proxy: not Ready');
    });
  });

  describe('storage', () => {
    it('is skipped if the cluster has none', async () => {
      world.withoutLinstor = true;
      assert.equal(await look('storage'), 'skipped: no LINSTOR, no Ceph and no CSI driver');
    });

    it('fails with a faulty resource or an offline satellite', async () => {
      world.linstor.replica('pvc-1', 'w1', 1, { flags: ['INACTIVE'] });
      world.linstor.replica('pvc-1', 'w2');
      world.linstor.find('w2').connection_status = 'OFFLINE';
      assert.match(
        await look('storage'),
        /^fail: pvc-1 on w1: INACTIVE, unknown[^;]*; pvc-1 on w2: unknown[^;]*; satellite w2: OFFLINE .*docs\/outages\.md/,
      );
    });

    it('fails if Ceph is not HEALTH_OK, with the reasons', async () => {
      const ceph = { health: 'HEALTH_WARN', details: { OSD_DOWN: { message: '1 osds down' } } };
      world.kubernetes.put('/apis/ceph.rook.io/v1/namespaces/rook/cephclusters/rook', {
        metadata: { namespace: 'rook' },
        status: { ceph },
      });
      assert.equal(await look('storage'), 'fail: Ceph rook/rook: HEALTH_WARN, OSD_DOWN 1 osds down');
      ceph.health = 'HEALTH_OK';
      assert.equal(await look('storage'), 'pass: LINSTOR (3 nodes), Ceph');
    });

    it('fails while Ceph was not checked since an OSD returned', async () => {
      const since = '2026-11-21T12:00:00Z';
      world.pod('rook-ceph-osd-1', 'w1', {
        metadata: { namespace: 'rook', labels: { app: 'rook-ceph-osd' } },
        status: { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: since }] },
      });
      const checked = (lastChecked: string): void =>
        world.kubernetes.put('/apis/ceph.rook.io/v1/namespaces/rook/cephclusters/rook', {
          metadata: { namespace: 'rook' },
          status: { ceph: { health: 'HEALTH_OK', lastChecked } },
        });
      checked('2026-11-21T11:55:00Z');
      assert.match(await look('storage'), /^fail: Ceph rook\/rook: no status since rook\/rook-ceph-osd-1 started/);
      checked('2026-11-21T12:01:00Z');
      assert.match(await look('storage'), /^pass/);
    });

    it('fails while Longhorn copies a replica of a volume that a pod uses', async () => {
      assert.equal(await look('longhorn'), 'skipped: no Longhorn');
      const longhorn = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
      const status = { state: 'attached', robustness: 'degraded' };
      world.kubernetes.put(`${longhorn}/volumes/pvc-1`, { status });
      world.kubernetes.put(`${longhorn}/volumes/pvc-2`, { status: { state: 'detached', robustness: 'unknown' } });
      world.kubernetes.put(`${longhorn}/engines/pvc-1-e`, {
        spec: { volumeName: 'pvc-1' },
        status: { rebuildStatus: { 'tcp://10.0.0.4:10000': { isRebuilding: true, progress: 40 } } },
      });
      assert.equal(await look('longhorn'), 'fail: Longhorn volume pvc-1 is degraded: 40 %');
      status.robustness = 'healthy';
      assert.equal(await look('longhorn'), 'pass: 1 volume');
      world.kubernetes.put(`${longhorn}/volumes/pvc-2`, { status: { state: 'attaching', robustness: 'unknown' } });
      assert.equal(await look('longhorn'), 'fail: Longhorn volume pvc-2 is still attaching');
    });

    it('fails if a CSI pod is not Ready', async () => {
      world.pod('linstor-csi-node-x', 'w1', { status: conditions(false) });
      assert.equal(await look('storage'), 'fail: CSI pod default/linstor-csi-node-x is not Ready');
    });

    it('fails if the LINSTOR controller does not answer', async () => {
      world.linstor.down = true;
      const report = await world.clock.run(runChecks(contextOf(world)));
      assert.match(report.summary, /storage: connection refused/);
    });
  });

  it('flux: fails if a Kustomization or HelmRelease is not Ready, unless it is suspended', async () => {
    assert.equal(await look('flux'), 'skipped: no Flux objects');
    const put = (name: string, status: object, spec = {}): void =>
      world.kubernetes.put(`/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux/kustomizations/${name}`, {
        metadata: { namespace: 'flux' },
        spec,
        status,
      });
    put('apps', conditions(true));
    put('paused', conditions(false), { suspend: true });
    assert.equal(await look('flux'), 'pass: 2 Flux objects');
    world.kubernetes.put('/apis/helm.toolkit.fluxcd.io/v2/namespaces/flux/helmreleases/cilium', {
      metadata: { namespace: 'flux' },
      status: conditions(false, 'install retries exhausted'),
    });
    assert.equal(await look('flux'), 'fail: HelmRelease flux/cilium: install retries exhausted');
  });

  it('dns: fails if CoreDNS is not available or has no endpoints', async () => {
    assert.equal(await look('dns'), 'pass: 1 endpoint');
    world.kubernetes.at('/apis/apps/v1/namespaces/kube-system/deployments/coredns').status.availableReplicas = 1;
    world.kubernetes.at('/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns-x').endpoints = [];
    assert.equal(await look('dns'), 'fail: coredns: 1 of 2 replicas available; the service kube-dns has no endpoint');
  });

  it('gpu: fails if a node has a GPU by capacity or label, but it is not allocatable', async () => {
    assert.equal(await look('gpu'), 'skipped: no node with a GPU');
    const node = (name: string): { status: Record<string, unknown>; metadata: Record<string, unknown> } =>
      world.kubernetes.at(`/api/v1/nodes/${name}`);
    Object.assign(node('w1').status, { capacity: { 'nvidia.com/gpu': '2' }, allocatable: { 'nvidia.com/gpu': '2' } });
    assert.equal(await look('gpu'), 'pass: 1 node with GPUs');
    node('w2').metadata['labels'] = { 'nvidia.com/gpu.present': 'true' };
    assert.equal(await look('gpu'), 'fail: w2: 0 of 1 GPUs allocatable');
  });

  describe('runner', () => {
    const check = (id: string, run: Check['run']): Check => ({ id, describe: id, how: '', run });
    const good = check('good', () => Promise.resolve(pass('fine')));
    const bad = check('bad', () => Promise.resolve(fail('good', 'bad', 'It is bad.')));
    const never = check('never', () => new Promise(() => undefined));
    const flaky = (passes: () => unknown): Check => check('flaky', (ctx) => (passes() ? good : bad).run(ctx));
    const healthy = async (checks: Check[]): Promise<{ report: HealthReport; lines: string[] }> => {
      const lines: string[] = [];
      const options = { signal: new AbortController().signal, report: (line: string) => void lines.push(line), checks };
      return { report: await world.clock.run(awaitHealthy(contextOf(world), options)), lines };
    };

    it('reports the number of passed checks, and the skipped ones', async () => {
      const other = check('other', () => Promise.resolve(skipped('not installed')));
      const { report } = await healthy([good, other]);
      assert.deepEqual([report.ok, report.summary], [true, '1/1 checks passed (skipped other: not installed)']);
    });

    it('reports the failures of the last try, after healthTries within healthTimeout', async () => {
      const start = world.clock.now();
      const { report, lines } = await healthy([good, bad]);
      assert.deepEqual([report.ok, report.summary], [false, '1/2 checks passed; bad: bad']);
      assert.equal(lines.length, 3);
      assert.match(lines[2] ?? '', /try 3 of 3: 1 of 2 checks passed\. It is bad\.$/);
      assert.ok(Math.abs(world.clock.now() - start - 300_000) < 10_000);
    });

    it('counts an error as a failure, and a check that never ends after healthCheckTimeout', async () => {
      const throws = check('throws', () => Promise.reject(new Error('no way')));
      const report = await world.clock.run(runChecks(contextOf(world), [throws, never]));
      assert.equal(report.summary, '0/2 checks passed; throws: no way; never: no result within 30 s');
    });

    it('restarts the count of passes after a failure', async () => {
      const outcomes = [true, false, true, true];
      let rounds = 0;
      const { report } = await healthy([flaky(() => outcomes[rounds++])]);
      assert.deepEqual([report.ok, rounds], [true, 4]);
    });

    it('confirms a pass after a second, however long the cluster was unhealthy before', async () => {
      const healthyAt = world.clock.now() + 60_000;
      const passedAt: number[] = [];
      await healthy([flaky(() => world.clock.now() >= healthyAt && passedAt.push(world.clock.now()))]);
      const [first = NaN] = passedAt;
      assert.deepEqual(passedAt, [first, first + 1000]);
    });

    for (const first of [0, 1])
      it(`is not healthy at the timeout if a check passes only in ${first ? 'even' : 'odd'} rounds`, async () => {
        let round = first;
        const { report } = await healthy([flaky(() => round++ % 2 === 0)]);
        assert.equal(report.ok, false);
        assert.match(report.summary, /flaky: bad/);
      });
  });
});
