import assert from 'node:assert/strict';
import { StorageWorld } from '../world';

describe('storage guard: directories of the node that pods mount', () => {
  let world: StorageWorld;

  beforeEach(() => {
    world = new StorageWorld();
  });

  const pod = (
    name: string,
    paths: (string | object)[],
    metadata: object = {},
    spec: object = { nodeName: 'w1' },
  ): void => {
    const volumes = paths.map((path, index) => ({
      name: `volume-${index}`,
      hostPath: typeof path === 'string' ? { path } : path,
    }));
    world.kubernetes.put(`/api/v1/namespaces/media/pods/${name}`, {
      metadata: { namespace: 'media', ...metadata },
      spec: { volumes, ...spec },
    });
  };
  const ownedBy = (kind: string, name: string): object => ({ ownerReferences: [{ kind, name, controller: true }] });

  it('finds the directory of a Deployment, by its path and workload', async () => {
    const labels = { 'pod-template-hash': '5d8f' };
    pod('plex-5d8f-x', ['/var/mnt/media/', '/dev/dri'], { ...ownedBy('ReplicaSet', 'plex-5d8f'), labels });
    const [copy, ...others] = await world.lastCopies('w1');
    assert.deepEqual([copy?.name, copy?.usedBy, others], ['media:/var/mnt/media', ['Deployment media/plex'], []]);
    assert.deepEqual(await world.lost('w2'), []);
  });

  it('finds the directory of a pod that waits for this node', async () => {
    pod('plex-0', ['/var/mnt/media'], {}, { nodeSelector: { 'kubernetes.io/hostname': 'w1' } });
    assert.deepEqual([await world.lost('w1'), await world.lost('w2')], [['media:/var/mnt/media'], []]);
  });

  it('finds the directory of a workload that is scaled to zero, on every node where it may have run', async () => {
    const hostPath = { path: '/var/mnt/media' };
    const stop = (spec: object): void =>
      world.kubernetes.put('/apis/apps/v1/namespaces/media/deployments/plex', {
        metadata: { namespace: 'media' },
        spec: { replicas: 0, template: { metadata: {}, spec: { volumes: [{ name: 'media', hostPath }], ...spec } } },
      });
    const onControlPlane = world.kubernetes.at('/api/v1/nodes/c1');
    const taints = [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }];
    world.kubernetes.put('/api/v1/nodes/c1', { ...onControlPlane, spec: { taints } });
    const lost = () => Promise.all(['w1', 'w2', 'c1'].map((node) => world.lost(node)));
    stop({});
    assert.deepEqual(await lost(), [['media:/var/mnt/media'], ['media:/var/mnt/media'], []]);
    stop({ nodeSelector: { 'kubernetes.io/hostname': 'w1' } });
    assert.deepEqual(await lost(), [['media:/var/mnt/media'], [], []]);
  });

  it('finds the directory of a CronJob between its runs, but not what a finished pod only read', async () => {
    const run = (name: string, readOnly: boolean): void => {
      const containers = [{ name, volumeMounts: [{ name: 'volume-0', readOnly }] }];
      pod(name, [`/var/mnt/${name}`], ownedBy('Job', `${name}-29384715`), { nodeName: 'w1', containers });
      const path = `/api/v1/namespaces/media/pods/${name}`;
      world.kubernetes.put(path, { ...world.kubernetes.at(path), status: { phase: 'Succeeded' } });
    };
    run('backup', false);
    run('scan', true);
    const [copy, ...others] = await world.lastCopies('w1');
    assert.deepEqual([copy?.name, copy?.usedBy, others], ['media:/var/mnt/backup', ['CronJob media/backup'], []]);
    assert.deepEqual(await world.lost('w2'), []);
  });

  it('leaves the directories that a storage system is configured with to that system, for its own pods only', async () => {
    world.kubernetes.put('/apis/longhorn.io/v1beta2/namespaces/longhorn-system/nodes/w1', {
      spec: { disks: { fast: { path: '/var/mnt/fast/' } } },
    });
    pod('images', ['/var/mnt/fast'], { labels: { 'longhorn.io/component': 'backing-image-manager' } });
    assert.deepEqual(await world.lost('w1'), []);
    pod('store', ['/var/mnt/fast/backups'], { labels: { app: 'longhorn-backups' } });
    assert.deepEqual(await world.lost('w1'), ['media:/var/mnt/fast/backups']);
  });

  it('does not block ordinary clusters', async () => {
    // Like in their charts: Cilium, node-exporter, a Piraeus satellite, a log collector, Longhorn, static pods.
    pod('cilium', ['/run/cilium', '/sys/fs/bpf', '/opt/cni/bin', '/etc/cni/net.d'], ownedBy('DaemonSet', 'cilium'));
    pod('node-exporter', ['/proc', '/sys', '/'], ownedBy('DaemonSet', 'node-exporter'));
    pod('satellite', ['/dev', '/var/lib/linstor.d', '/lib/modules'], ownedBy('DaemonSet', 'linstor-satellite.w1'));
    pod('fluent-bit', ['/var/log', '/var/lib/fluent-bit'], ownedBy('DaemonSet', 'fluent-bit'));
    pod('instance-manager', ['/var/lib/longhorn', '/'], {
      ...ownedBy('InstanceManager', 'instance-manager'),
      labels: { 'longhorn.io/component': 'instance-manager' },
    });
    pod('snapshots', ['/var/lib/longhorn/engine-binaries/'], {
      ...ownedBy('Job', 'snapshots-29384715'),
      labels: { 'longhorn.io/managed-by': 'longhorn-manager' },
    });
    pod('osd', ['/var/lib/rook', '/dev', '/run/udev'], {
      ...ownedBy('ReplicaSet', 'rook-ceph-osd-0'),
      labels: { app: 'rook-ceph-osd' },
    });
    pod('csi-attacher', ['/var/lib/kubelet/plugins/driver.longhorn.io'], ownedBy('ReplicaSet', 'csi-attacher'));
    pod('zigbee', [{ path: '/var/run/zigbee', type: 'Socket' }, '/dev/ttyUSB0', '/etc/localtime']);
    pod('etcd-w1', ['/var/lib/etcd'], { annotations: { 'kubernetes.io/config.mirror': 'x' } });
    pod('ended', ['/var/mnt/media'], {}, { nodeName: 'w1' });
    const ended = world.kubernetes.at('/api/v1/namespaces/media/pods/ended');
    world.kubernetes.put('/api/v1/namespaces/media/pods/ended', { ...ended, status: { phase: 'Succeeded' } });
    assert.deepEqual(await world.lost('w1'), []);
  });
});
