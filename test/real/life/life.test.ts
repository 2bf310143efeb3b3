import assert from 'node:assert/strict';
import type { V1DaemonSet, V1LeaseList, V1Node, V1NodeList, V1PodList } from '@kubernetes/client-node';
import { NEWEST as NEW, PREVIOUS as OLD, type RealRelease } from '../../../lab/real/site';
import { talosDocument } from '../../../lab/real/stack-patches';
import { keptServing } from '../../../lab/real/tally';
import { eventually, inPhotos, MINUTE, RealLab, shellOn, startPhotos } from '../harness';
import { processesOf } from '../host';
import { testPower } from './power';

const PLANES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3'];
const WORKERS = ['lab-work-1', 'lab-work-2'];
const ALL_SERVE = ['ok', 'ok', 'ok'];

/** Each test continues with the cluster of the one before it. */
describe('a cluster of real Talos nodes that grows and has bad days', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  let lab: RealLab;
  let brokenPlane = '';

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.startWith(OLD, 'test-life', 1, 2);
  });
  after(() => lab?.close());

  async function assertReadyWith({ talos, kubernetes }: RealRelease, planes: string[]) {
    const nodes = (await lab.get<V1NodeList>('nodes')).items.map(({ metadata, spec, status }) => {
      const ready = status?.conditions?.find(({ type }) => type === 'Ready')?.status;
      return [metadata?.name, ready, spec?.unschedulable, status?.nodeInfo?.osImage, status?.nodeInfo?.kubeletVersion];
    });
    assert.deepEqual(
      nodes,
      [...planes, ...WORKERS].map((name) => [name, 'True', undefined, `Talos (${talos})`, kubernetes]),
    );
    assert.deepEqual(
      await lab.apiServers(),
      planes.map(() => 'ok'),
    );
  }

  /** Asks at the VIP. A kubelet that has renewed its lease in the last seconds is not about to be marked as lost. */
  async function assertOnlyDown(name: string) {
    const { items: nodes } = await lab.get<V1NodeList>('nodes', '--request-timeout=5s');
    const { items: leases } = await lab.get<V1LeaseList>('leases', '-n', 'kube-node-lease', '--request-timeout=5s');
    const notReady = nodes.filter(({ status }) =>
      status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value !== 'True'),
    );
    const silent = leases.filter(({ spec }) => Date.now() - new Date(spec?.renewTime ?? 0).getTime() > 20_000);
    for (const found of [notReady, silent])
      assert.deepEqual(
        found.map(({ metadata }) => metadata?.name),
        [name],
      );
  }

  function dedicateWorker(use: string) {
    lab.set('nodes.lab-work-2.labels', { use });
    lab.set('nodes.lab-work-2.taints', { [use]: 'only:PreferNoSchedule' });
  }

  async function assertWorkerIsFor(use: string) {
    const { metadata, spec } = await lab.get<V1Node>('node', 'lab-work-2');
    assert.equal(metadata?.labels?.['use'], use);
    assert.deepEqual(spec?.taints, [{ key: use, value: 'only', effect: 'PreferNoSchedule' }]);
  }

  /** The kubelets of all nodes, and kube-proxy on the workers. */
  async function watchers() {
    const onWorkers = ['-A', '-l', 'k8s-app=kube-proxy', '--field-selector=spec.nodeName!=lab-ctrl-1'];
    const proxies = await lab.kubectl('get', 'pods', ...onWorkers, '-o', 'name');
    const kubelets = processesOf(lab).filter(({ command }) => command.startsWith('/usr/libexec/kubelet'));
    return [...kubelets.map(({ pid }) => `kubelet ${pid}`), ...proxies.trim().split('\n')];
  }

  /** Where the pods of CoreDNS start is chance. The plan must warn if they share a node, and its advice must help. */
  async function followAdviceAboutDns() {
    const pods = async () => (await lab.get<V1PodList>('pods', '-n', 'kube-system', '-l', 'k8s-app=kube-dns')).items;
    const [first, second] = await pods();
    const { output } = await lab.command('run', 'prox-ops', 'plan');
    const advised = /kubectl (delete pod -n kube-system coredns-[\w-]+)/.exec(output)?.[1];
    assert.equal(advised !== undefined, first?.spec?.nodeName === second?.spec?.nodeName, output);
    if (advised === undefined) return;
    await lab.kubectl(...advised.split(' '));
    await lab.kubectl('rollout', 'status', '--timeout=3m', '-n', 'kube-system', 'deployment/coredns');
    assert.equal(new Set((await pods()).map(({ spec }) => spec?.nodeName)).size, 2);
  }

  it('is built from what init has written, with the taints and labels of a worker', async () => {
    // Leaves room on the hosts for two more control planes.
    lab.set('roles.worker.memory', 8192);
    lab.set('nodes.lab-work-1.hardware.dataDisk', 10);
    lab.set('nodes.lab-work-1.host', 'heimdall');
    lab.set('nodes.lab-work-2.host', 'odin');
    dedicateWorker('games');
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await assertReadyWith(OLD, ['lab-ctrl-1']);
    await assertWorkerIsFor('games');
  });

  it('takes a typing error back from the first node, and touches no other', async () => {
    const before = await watchers();
    lab.set('talos.kubelet.extraArgs', { 'max-pod': '250' });
    await followAdviceAboutDns();

    const { replaced, requests } = await lab.watching(async () => {
      const { code, output } = await lab.command('run', 'prox-ops', 'up');
      assert.equal(code, 3, output);
      assert.match(output, /lab-work-1[^]*unknown flag: --max-pod/);
    });

    assert.deepEqual(replaced, []);
    const after = await watchers();
    assert.equal(before.filter((one) => !after.includes(one)).length, 1, 'one kubelet was restarted');
    assert.deepEqual([requests.counts.service.failed, requests.counts.dns.failed], [0, 0]);

    lab.set('talos.kubelet', undefined);
  });

  it('gives a worker more memory, and keeps a file on its system disk', async () => {
    const volumes = [{ name: 'notes', hostPath: { path: '/var/notes', type: 'DirectoryOrCreate' } }];
    const mounts = { volumeMounts: [{ name: 'notes', mountPath: '/notes' }], securityContext: { privileged: true } };
    const notes = shellOn('lab-work-2', 'notes', 'sleep 7200', { volumes }, mounts);
    const inPod = (...command: string[]) =>
      lab.kubectl('-n', 'kube-system', 'exec', 'deployment/notes', '--', ...command);
    await lab.apply({ ...notes, metadata: { name: 'notes', namespace: 'kube-system' } });
    await eventually(() => inPod('sh', '-c', 'echo milk >/notes/list'));
    const bootId = async () => (await lab.get<V1Node>('node', 'lab-work-2')).status?.nodeInfo?.bootID;
    const before = await bootId();
    lab.set('nodes.lab-work-2.hardware.memory', 9216);

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes'));

    assert.deepEqual(replaced, []);
    assert.notEqual(await bootId(), before);
    assert.equal((await lab.machines()).find(({ node }) => node === 'lab-work-2')?.memory, 9216 * 2 ** 20);
    assert.equal(await inPod('cat', '/notes/list'), 'milk\n');
    assert.ok(keptServing(requests), JSON.stringify(requests));
    await lab.kubectl('-n', 'kube-system', 'delete', 'deployment/notes');
  });

  it('gets a new VM for its only control plane, while the application keeps serving', async () => {
    const before = await watchers();
    assert.equal(before.length, 5);

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--replace', 'lab-ctrl-1'));

    assert.deepEqual(replaced, ['lab-ctrl-1']);
    assert.deepEqual(await lab.apiServers(), ['ok']);
    assert.ok(requests.counts.service.sent > 0);
    assert.deepEqual([requests.counts.service.failed, requests.counts.dns.failed], [0, 0]);
    // Without a restart, they would keep what was created after the snapshot.
    assert.deepEqual(
      (await watchers()).filter((one) => before.includes(one)),
      [],
    );
  });

  it('grows to three control planes', async () => {
    lab.set('nodes.lab-ctrl-2', { role: 'controlplane', vmId: 1011, host: 'heimdall', address: '192.168.77.102' });
    lab.set('nodes.lab-ctrl-3', { role: 'controlplane', vmId: 1012, host: 'odin', address: '192.168.77.103' });
    await lab.proxOps('up', '--yes');
    await assertReadyWith(OLD, PLANES);
  });

  it('runs an application on a data disk', async () => {
    await startPhotos(lab, 'lab-work-1');
    assert.equal(await inPhotos(lab, 'ls /photos'), 'first\n');
  });

  it('loses one control plane to a release whose API server cannot start, and keeps the API', async () => {
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);
    lab.set('talos.patches.controlplane', [
      talosDocument('KubeAPIServerConfig', { extraArgs: { 'no-such-flag': 'true' } }),
    ]);
    lab.set('rollout', { rollback: 'manual', nodeReadyTimeout: 130, maxRemediations: 0 });

    const { replaced, requests } = await lab.watching(async () => {
      const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes');
      assert.equal(code, 4, output);
      // Talos may count as ready before its static pods exist, so either of two waits runs out. Both must name the API server.
      assert.match(output, /lab-ctrl-\d.*\(rollout\.nodeReadyTimeout\): .*kube-apiserver/);
    });

    assert.equal(replaced.length, 1);
    brokenPlane = replaced[0]!;
    assert.deepEqual(
      await lab.apiServers(),
      PLANES.map((name) => (name === brokenPlane ? '' : 'ok')),
    );
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('gets the corrected release on that node and on all others, and loses no request and no data', async () => {
    lab.set('talos.patches.controlplane', undefined);
    lab.set('rollout', undefined);
    dedicateWorker('video');

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes'));

    assert.deepEqual([brokenPlane, ...replaced].sort(), [...PLANES, ...WORKERS]);
    await assertReadyWith(NEW, PLANES);
    assert.equal(await inPhotos(lab, 'cat /photos/first'), 'beach\n');
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('has the new taints and labels on the replaced worker', () => assertWorkerIsFor('video'));

  it('has an upgraded kube-proxy', async () => {
    const { spec } = await lab.get<V1DaemonSet>('daemonset', 'kube-proxy', '-n', 'kube-system');
    assert.equal(spec?.template.spec?.containers[0]?.image, `registry.k8s.io/kube-proxy:${NEW.kubernetes}`);
  });

  it('gets a new VM for the control plane that had the VIP when its power was cut', async () => {
    await lab.proxOps('talosconfig', 'talosconfig');
    let holder = '';
    for (const { node, address } of (await lab.machines()).filter((one) => PLANES.includes(one.node))) {
      const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
      if (/eth0\/[\d.]+\/32/.test(await lab.succeeds('run', 'talosctl', 'get', 'addresses', ...target))) holder = node;
    }

    const { replaced, requests } = await lab.watching(async () => {
      await lab.succeeds('power-cut', holder);
      // The lab has no discovery, so workers reach the API only at the VIP. Until it has moved, they may be not Ready.
      await eventually(() => assertOnlyDown(holder), 120);
      await lab.proxOps('roll', '--yes', '--replace', holder);
    });

    assert.deepEqual(replaced, [holder]);
    assert.deepEqual(await lab.apiServers(), ALL_SERVE);
    // Talos moves the VIP of a dead machine only when its lease has run out. So the loops can see an outage.
    assert.ok(requests.counts.vip.failed > 0 && !keptServing(requests));
  });

  testPower(() => lab);
});
