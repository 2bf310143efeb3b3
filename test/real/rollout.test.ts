import assert from 'node:assert/strict';
import type { V1DaemonSet, V1Node, V1NodeList } from '@kubernetes/client-node';
import { RELEASES } from '../../lab/real/site';
import { keptServing } from '../../lab/real/tally';
import { dataDiskVolume, eventually, MINUTE, RealLab, shellOn } from './harness';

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

  it('stops after one worker if an application does not come back, also when it is run again', async () => {
    // Its first pod is made ready by hand, so no later one is.
    const readinessProbe = { exec: { command: ['test', '-e', '/tmp/paired'] }, periodSeconds: 2, timeoutSeconds: 10 };
    await lab.apply(shellOn('lab-work-1', 'zigbee', 'sleep 7200', {}, { readinessProbe }));
    await eventually(() => lab.kubectl('exec', 'deployment/zigbee', '--', 'touch', '/tmp/paired'));
    await lab.kubectl('rollout', 'status', '--timeout=2m', 'deployment/zigbee');
    lab.set('talos.extensions.standard', ['siderolabs/qemu-guest-agent', 'siderolabs/iscsi-tools']);
    lab.set('rollout', {
      rollback: 'manual',
      healthTimeout: 40,
      healthCheckTimeout: 20,
      healthTries: 1,
      maxRemediations: 0,
    });

    const { replaced } = await lab.watching(async () => {
      for (const attempt of ['first', 'second']) {
        const { code, output } = await lab.command('run', 'prox-ops', 'roll', '--yes', '--role', 'worker');
        assert.equal(code, 4, `${attempt} run\n${output}`);
        assert.match(output, /Deployment default\/zigbee has 0 of 1 pods Ready/);
      }
    });

    assert.deepEqual(replaced, ['lab-work-1']);
  });

  it('continues once that application is deleted, here with an upgrade in place', async () => {
    const bootId = () => lab.kubectl('get', 'node', 'lab-work-2', '-o', 'jsonpath={..bootID}');
    const before = await bootId();
    await lab.kubectl('delete', 'deployment/zigbee');
    lab.set('rollout', undefined);

    const { replaced, requests } = await lab.watching(() =>
      lab.proxOps('roll', '--yes', '--role', 'worker', '--strategy', 'in-place'),
    );

    assert.deepEqual(replaced, []);
    assert.notEqual(await bootId(), before);
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });
});
