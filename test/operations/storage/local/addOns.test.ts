import assert from 'node:assert/strict';
import { rollout } from '../../../../config/shapes/rollout';
import { LivedIn, ownedBy } from '../livedIn';

/**
 * `KIND NAME`, its volumes, and its labels. `/path` is a hostPath, and `name=/path` an emptyDir. With `:ro`, the pod only reads
 * it. With `:init`, an init container fills it. `claim` is a PersistentVolumeClaim.
 */
type Workload = [workload: string, volumes: string, labels?: object];

const REGISTERS = '/var/lib/kubelet /var/lib/kubelet/plugins_registry/';
const ARGO_KEYS = 'gpg-keyring=/app/config/gpg/keys tmp=/tmp';

/** What the charts and manifests of these projects mount. */
const WITHOUT_DATA: Workload[] = [
  ['ReplicaSet source-controller', 'data=/data tmp=/tmp'],
  ['ReplicaSet source-watcher', 'data=/data tmp=/tmp'],
  ['ReplicaSet image-reflector-controller', 'data=/data temp=/tmp'],
  ['ReplicaSet kustomize-controller', 'temp=/tmp'],
  ['StatefulSet argocd-application-controller', 'argocd-home=/home/argocd argocd-application-controller-tmp=/tmp'],
  ['ReplicaSet argocd-applicationset-controller', ARGO_KEYS],
  ['ReplicaSet argocd-commit-server', ARGO_KEYS],
  [
    'ReplicaSet cd-argocd-repo-server',
    `${ARGO_KEYS} helm-working-dir=/helm-working-dir plugins=/home/argocd/cmp-server/plugins custom-tools=/tools:init`,
  ],
  ['ReplicaSet argocd-server', 'plugins-home=/home/argocd extensions=/tmp/extensions/'],
  ['ReplicaSet argocd-dex-server', 'static-files=/shared:init dexconfig=/tmp'],
  ['StatefulSet argocd-redis-ha-server', 'data=/data'],
  ['StatefulSet cd-redis-ha-server', 'data=/data', { app: 'redis-ha', release: 'argocd' }],
  ['ReplicaSet argo-rollouts', 'plugin-bin=/home/argo-rollouts/plugin-bin tmp=/tmp'],
  ['ReplicaSet cert-manager-webhook', 'tmp=/tmp'],
  ['ReplicaSet kyverno-admission-controller', 'sigstore=/.sigstore'],
  ['ReplicaSet traefik', 'data=/data tmp=/tmp plugins=/plugins-storage'],
  ['ReplicaSet ingress-nginx-controller', 'modules=/modules_mount:init'],
  ['ReplicaSet velero', 'plugins=/plugins:init scratch=/scratch tmpdir=/tmp'],
  ['DaemonSet node-agent', '/var/lib/kubelet/pods /var/lib/kubelet/plugins scratch=/scratch'],
  ['ReplicaSet cloudnative-pg', 'scratch-data=/controller'],
  ['Cluster postgres', 'claim scratch-data=/controller shm=/dev/shm'],
  ['ReplicaSet nginx', 'empty-dir=/opt/bitnami/nginx/tmp empty-dir=/opt/bitnami/nginx/etc'],
  ['ReplicaSet jellyfin', 'claim cache=/cache transcode=/transcode tmp=/tmp'],
  [
    'ReplicaSet grafana',
    'claim sc-datasources-volume=/etc/grafana/provisioning/datasources search=/var/lib/grafana-search',
  ],
  ['ReplicaSet loki-gateway', 'tmp=/tmp docker-entrypoint-d-override=/docker-entrypoint.d'],
  ['StatefulSet alertmanager-main', 'alertmanager-main-db=/alertmanager', { 'app.kubernetes.io/name': 'alertmanager' }],
  ['ReplicaSet prometheus-pushgateway', 'storage-volume=/data'],
  ['ReplicaSet victoria-metrics-agent', 'tmpdata=/tmpData'],
  ['StatefulSet vector', 'data=/vector-data-dir'],
  ['StatefulSet fluent-bit-aggregator', 'data=/fluent-bit/data'],
  [
    'ReplicaSet datadog-cluster-agent',
    'datadogrun=/opt/datadog-agent/run varlog=/var/log/datadog config=/etc/datadog-agent',
  ],
  ['DaemonSet cilium', '/var/run/cilium /sys/fs/bpf /proc /opt/cni/bin /etc/cni/net.d /run/xtables.lock tmp=/tmp'],
  ['DaemonSet calico-node', '/var/lib/calico /var/lib/cni/networks /var/log/calico/cni /sys/fs/'],
  ['ReplicaSet tigera-operator', '/var/lib/calico:ro'],
  ['DaemonSet multus', '/ /run /var/lib/cni/multus /var/lib/kubelet'],
  ['DaemonSet metallb-speaker', 'frr-lib=/var/lib/frr frr-conf=/etc/frr reloader=/etc/frr_reloader'],
  [
    'DaemonSet linstor-satellite.w1',
    '/var/lib/drbd /var/lib/linstor.d /var/log/linstor-satellite /var/etc/lvm/backup container-etc-lvm=/etc/lvm',
    { 'app.kubernetes.io/component': 'linstor-satellite' },
  ],
  [
    'ReplicaSet linstor-controller',
    'var-lib-linstor=/var/lib/linstor var-log-linstor-controller=/var/log/linstor-controller',
    { 'app.kubernetes.io/component': 'linstor-controller' },
  ],
  ['DaemonSet longhorn-manager', '/dev/ /proc/ /var/lib/longhorn/', { app: 'longhorn-manager' }],
  ['ReplicaSet longhorn-ui', 'nginx-cache=/var/cache/nginx/ nginx-config=/var/config/nginx/', { app: 'longhorn-ui' }],
  ['ReplicaSet rook-ceph-operator', 'rook-config=/var/lib/rook', { app: 'rook-ceph-operator' }],
  [
    'ReplicaSet rook-ceph-mgr-a',
    '/var/lib/rook/rook-ceph/log ceph-daemon-data=/var/lib/ceph/mgr/a',
    { app: 'rook-ceph-mgr' },
  ],
  [
    'DaemonSet nas-democratic-csi-node',
    `${REGISTERS} / /var/iscsi /var/lib/iscsi /var/nvme /var/lib/csi-local-hostpath`,
  ],
  ['ReplicaSet nas-democratic-csi-controller', 'socket-dir=/csi-data'],
  ['DaemonSet mounter', `${REGISTERS} /var/lib/kubelet/plugins/csi.juicefs.com /var/lib/juicefs/volume /var/jfsCache`],
  ['DaemonSet trident-node-linux', `${REGISTERS} /var/lib/trident/tracking`],
  ['ReplicaSet csi-nfs-controller', '/var/lib/kubelet/pods socket-dir=/csi'],
  ['DaemonSet netdata-child', '/proc:ro /sys /var/log /var/lib/netdata-k8s-child/var/lib/netdata'],
  [
    'DaemonSet datadog',
    '/proc:ro /var/lib/datadog-agent/logs /var/lib/cloud/data/instance-id:ro logdatadog=/var/log/datadog',
  ],
  ['DaemonSet prometheus-node-exporter', '/proc:ro /sys:ro /:ro'],
  ['DaemonSet fluent-bit', '/var/log /var/fluent-bit/data /var/lib/docker/containers:ro /etc/machine-id:ro'],
  ['DaemonSet promtail', '/run/promtail /var/log/pods:ro'],
  ['DaemonSet vector', '/var/lib/vector /var/log/:ro /var/lib/:ro /proc:ro'],
  ['DaemonSet victoria-logs-collector', '/var/lib/vl-collector /var/log:ro /var/lib:ro'],
  ['DaemonSet logs-filebeat', '/var/lib/logs-filebeat-monitoring-data /var/log:ro'],
  ['DaemonSet opentelemetry-collector-agent', '/var/lib/otelcol /var/log/pods:ro /:ro'],
  ['DaemonSet spegel', '/var/lib/spegel /etc/cri/conf.d/hosts /var/lib/containerd/io.containerd.content.v1.content:ro'],
  [
    'DaemonSet nvidia-device-plugin',
    '/var/lib/kubelet/device-plugins /etc/kubernetes/node-feature-discovery/features.d',
  ],
];

/** With the default values of their charts. */
const APPLICATIONS: Workload[] = [
  ['ReplicaSet nextcloud', 'nextcloud-main=/var/www/ nextcloud-main=/var/www/html/data nextcloud-main=/var/www/tmp'],
  ['ReplicaSet pihole', 'config=/etc/pihole'],
  ['ReplicaSet grafana', 'storage=/var/lib/grafana sc-dashboard-volume=/tmp/dashboards'],
  ['ReplicaSet adguard', 'work-folder=/opt/adguardhome/work'],
  ['StatefulSet home-assistant', 'home-assistant=/config'],
  ['StatefulSet prometheus', 'prometheus-main-db=/prometheus'],
  ['StatefulSet shop-redis', 'data=/data', { app: 'redis-ha', release: 'shop' }],
];

/** Each has only the owner or only the path of something that is known. */
const LOOKALIKES: Workload[] = [
  ['ReplicaSet store', '/var/lib/backups', { app: 'longhorn-backups' }],
  ['ReplicaSet store', '/var/lib/backups', { 'longhorn.io/managed-by': 'longhorn-manager' }],
  ['ReplicaSet store', '/var/lib/rook-exports', { app: 'rook-ceph-exports' }],
  ['ReplicaSet store', 'files=/srv', { 'app.kubernetes.io/component': 'linstor-backups' }],
  ['ReplicaSet store', '/var/lib/longhorn/store'],
  ['DaemonSet search', '/var/lib/vector'],
  ['DaemonSet netdata-child', '/var/lib/metrics'],
  ['StatefulSet store', 'data=/srv', { 'app.kubernetes.io/name': 'alertmanager' }],
  ['ReplicaSet traefik-backups', 'data=/data'],
  ['DaemonSet targets', '/var/iscsi'],
  ['DaemonSet nas-csi-node', `${REGISTERS} /var/photos`],
  ['DaemonSet openebs-zfs-node', `${REGISTERS} /var/openebs/keys`],
];

describe('popular charts', () => {
  let home: LivedIn;

  beforeEach(() => {
    home = new LivedIn();
  });

  function install([workload, text, labels = {}]: Workload, image = 'registry.example.com/main:1'): void {
    const [kind = '', name = ''] = workload.split(' ');
    const mounts = text.split(' ').map((word, index) => {
      const [, emptyDir, mountPath, use] = /^(?:(.+)=)?([^:]+)(?::(ro|init))?$/.exec(word)!;
      const other =
        word === 'claim' ? { persistentVolumeClaim: { claimName: name } } : { hostPath: { path: mountPath } };
      const source = emptyDir ? { emptyDir: {} } : other;
      return { name: emptyDir ?? `v${index}`, mountPath, readOnly: use === 'ro', use, source };
    });
    const spec = {
      volumes: mounts.map((mount) => ({ name: mount.name, ...mount.source })),
      containers: [{ name: 'main', image, volumeMounts: mounts }],
      initContainers: [{ name: 'init', volumeMounts: mounts.filter(({ use }) => use === 'init') }],
    };
    home.world.pod(name, 'w1', { metadata: { ...ownedBy(kind, name), labels }, spec });
  }

  const losses = async () => (await home.findings()).filter(({ effect }) => effect === 'data loss');
  const lost = async () => (await losses()).map(({ object }) => object);

  it('reports no loss when a node with the usual infrastructure gets a new VM', async () => {
    for (const workload of WITHOUT_DATA) install(workload);
    assert.deepEqual(await lost(), []);
  });

  it('recognizes an agent by its image, whatever its name', async () => {
    install(['DaemonSet logs', '/var/fluent-bit/state'], 'mirror.example.com:5000/fluent/fluent-bit:4.2');
    assert.deepEqual(await lost(), []);
  });

  it('blocks for each application without a claim, and prints one line that accepts them all', async () => {
    for (const workload of APPLICATIONS) install(workload);
    const found = await losses();
    assert.deepEqual(
      found.map(({ severity, object }) => `${severity} ${object.replace('default/', '')}`).sort(),
      APPLICATIONS.map(([workload]) => `blocker ${workload}`).sort(),
    );
    const [line, ...others] = new Set(found.map(({ next }) => /expendableVolumes=(\S+)/.exec(next?.text ?? '')?.[1]));
    assert.deepEqual(others, []);
    home.world.set({ expendableVolumes: rollout.parse({ expendableVolumes: line?.split(',') }).expendableVolumes });
    assert.doesNotMatch(await home.plan(), /blocker/);
    await home.firstStep();
  });

  for (const workload of LOOKALIKES)
    it(`blocks for ${JSON.stringify(workload)}`, async () => {
      install(workload);
      assert.equal((await lost()).length, 1);
    });
});
