import assert from 'node:assert/strict';
import type { V1DaemonSet, V1Node, V1NodeList } from '@kubernetes/client-node';
import { RELEASES } from '../../lab/real/site';
import { keptServing } from '../../lab/real/tally';
import { dataDiskVolume, MINUTE, RealLab, shellOn } from './harness';

const [OLD, NEW] = RELEASES;
const PLANES = ['lab-ctrl-1', 'lab-ctrl-2', 'lab-ctrl-3'];
const WORKERS = ['lab-work-1', 'lab-work-2'];
const ALL_SERVE = ['ok', 'ok', 'ok'];

/** Each test continues with the cluster of the one before it. */
describe('three control planes and two workers on real Talos', function () {
  this.timeout(20 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-rollout', 3, 2);
  });
  after(() => lab?.close());

  async function assertReadyWith({ talos, kubernetes }: (typeof RELEASES)[number]) {
    const nodes = (await lab.get<V1NodeList>('nodes')).items.map(({ metadata, spec, status }) => {
      const ready = status?.conditions?.find(({ type }) => type === 'Ready')?.status;
      return [metadata?.name, ready, spec?.unschedulable, status?.nodeInfo?.osImage, status?.nodeInfo?.kubeletVersion];
    });
    assert.deepEqual(
      nodes,
      [...PLANES, ...WORKERS].map((name) => [name, 'True', undefined, `Talos (${talos})`, kubernetes]),
    );
    assert.deepEqual(await lab.apiServers(), ALL_SERVE);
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

  it('builds what init has written, with the taints and labels of a worker', async () => {
    dedicateWorker('games');
    lab.set('nodes.lab-work-1.hardware.dataDisk', 10);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await assertReadyWith(OLD);
    await assertWorkerIsFor('games');
  });

  it('replaces every node with a new Talos and Kubernetes, and loses no request and no data', async () => {
    const claim = {
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'data',
      resources: { requests: { storage: '1Gi' } },
    };
    await lab.apply(
      dataDiskVolume('lab-work-1'),
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'photos' }, spec: claim },
      shellOn(
        'lab-work-1',
        'photos',
        'sleep 7200',
        { volumes: [{ name: 'photos', persistentVolumeClaim: { claimName: 'photos' } }] },
        { volumeMounts: [{ name: 'photos', mountPath: '/photos' }] },
      ),
    );
    await lab.kubectl('rollout', 'status', '--timeout=2m', 'deployment/photos');
    await lab.kubectl('exec', 'deployment/photos', '--', 'sh', '-c', 'echo beach >/photos/first');
    dedicateWorker('video');
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);

    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes'));

    assert.deepEqual(replaced, [...PLANES, ...WORKERS]);
    await assertReadyWith(NEW);
    assert.equal(await lab.kubectl('exec', 'deployment/photos', '--', 'cat', '/photos/first'), 'beach\n');
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('has given the replaced worker its new taints and labels', () => assertWorkerIsFor('video'));

  it('has upgraded kube-proxy', async () => {
    const { spec } = await lab.get<V1DaemonSet>('daemonset', 'kube-proxy', '-n', 'kube-system');
    assert.equal(spec?.template.spec?.containers[0]?.image, `registry.k8s.io/kube-proxy:${NEW.kubernetes}`);
  });

  it('stops after one control plane whose API server cannot start, and keeps the API', async () => {
    lab.set('talos.patches.controlplane.0.cluster.apiServer', { extraArgs: { 'no-such-flag': 'true' } });
    lab.set('rollout', { rollback: 'manual', nodeReadyTimeout: 90, maxRemediations: 0 });

    const { replaced, requests } = await lab.watching(async () => {
      const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes', '--replace', ...PLANES);
      assert.equal(code, 4, output);
      assert.match(output, /expected .*API server/);
    });

    assert.equal(replaced.length, 1);
    assert.deepEqual(
      await lab.apiServers(),
      PLANES.map((name) => (name === replaced[0] ? '' : 'ok')),
    );
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('finishes that control plane once its configuration is fixed', async () => {
    lab.set('talos.patches.controlplane.0.cluster.apiServer', undefined);
    lab.set('rollout', undefined);
    await lab.proxOps('roll', '--yes');
    await assertReadyWith(NEW);
  });

  it('replaces the control plane that had the VIP when its power was cut', async () => {
    await lab.proxOps('talosconfig', 'talosconfig');
    let holder = '';
    for (const { node, address } of (await lab.machines()).slice(0, 3)) {
      const target = ['--talosconfig', 'talosconfig', '-e', address, '-n', address];
      if (/eth0\/[\d.]+\/32/.test(await lab.succeeds('run', 'talosctl', 'get', 'addresses', ...target))) holder = node;
    }

    const { replaced, requests } = await lab.watching(async () => {
      await lab.succeeds('power-cut', holder);
      await lab.proxOps('roll', '--yes', '--replace', holder);
    });

    assert.deepEqual(replaced, [holder]);
    await assertReadyWith(NEW);
    // Talos moves the VIP of a dead machine only when its lease has run out. So the loops can see an outage.
    assert.ok(requests.counts.vip.failed > 0 && !keptServing(requests));
  });
});
