import assert from 'node:assert/strict';
import { LivedIn, ownedBy } from '../livedIn';

const chart = (name: string) => ({ 'app.kubernetes.io/name': name });

/** `/path` is a hostPath, `/path:ro` one that is only read, and `name=/path` an emptyDir. */
type AddOn = [kind: string, volumes: string, labels?: object];

/** What the charts and manifests of these projects mount. */
const ADD_ONS: Record<string, AddOn> = {
  "Flux's source-controller": ['ReplicaSet', 'data=/data tmp=/tmp'],
  "Argo CD's application-controller": [
    'StatefulSet',
    'argocd-home=/home/argocd',
    chart('argocd-application-controller'),
  ],
  "the Redis of Argo CD's manifests": ['StatefulSet', 'data=/data', chart('argocd-redis-ha')],
  "the Redis of Argo CD's chart": ['StatefulSet', 'data=/data', { app: 'redis-ha', release: 'argocd' }],
  Alertmanager: ['StatefulSet', 'alertmanager-main-db=/alertmanager', chart('alertmanager')],
  "Vector's aggregator": ['StatefulSet', 'data=/vector-data-dir', chart('vector')],
  "Fluent Bit's aggregator": ['StatefulSet', 'data=/fluent-bit/data', chart('fluent-bit-aggregator')],
  Cilium: ['DaemonSet', '/var/run/cilium /sys/fs/bpf /proc /opt/cni/bin /etc/cni/net.d /run/xtables.lock tmp=/tmp'],
  Calico: ['DaemonSet', '/var/lib/calico /var/lib/cni/networks /var/log/calico/cni /sys/fs/'],
  "Calico's operator": ['ReplicaSet', '/var/lib/calico:ro'],
  Multus: ['DaemonSet', '/ /run /var/lib/cni/multus /var/lib/kubelet'],
  MetalLB: ['DaemonSet', 'frr-lib=/var/lib/frr frr-conf=/etc/frr'],
  Piraeus: [
    'DaemonSet',
    '/var/lib/drbd /var/log/linstor-satellite',
    { 'app.kubernetes.io/component': 'linstor-satellite' },
  ],
  Longhorn: ['DaemonSet', '/dev/ /proc/ /var/lib/longhorn/', { app: 'longhorn-manager' }],
  Rook: ['ReplicaSet', 'rook-config=/var/lib/rook', { app: 'rook-ceph-operator' }],
  'democratic-csi': ['DaemonSet', '/ /etc/iscsi /var/lib/iscsi /var/lib/kubelet/plugins_registry'],
  "the controller of NFS's CSI driver": ['ReplicaSet', '/var/lib/kubelet/pods socket-dir=/csi'],
  'Fluent Bit': ['DaemonSet', '/var/log /var/fluent-bit/data /var/lib/docker/containers:ro /etc/machine-id:ro'],
  Promtail: ['DaemonSet', '/run/promtail /var/log/pods:ro'],
  Vector: ['DaemonSet', '/var/lib/vector /var/log/:ro /var/lib/:ro /proc:ro'],
  Filebeat: ['DaemonSet', '/var/lib/logs-filebeat-monitoring-data /var/log:ro'],
  OpenTelemetry: ['DaemonSet', '/var/lib/otelcol /var/log/pods:ro /:ro'],
  Spegel: [
    'DaemonSet',
    '/var/lib/spegel /etc/cri/conf.d/hosts /var/lib/containerd/io.containerd.content.v1.content:ro',
  ],
  "NVIDIA's device plugin": [
    'DaemonSet',
    '/var/lib/kubelet/device-plugins /etc/kubernetes/node-feature-discovery/features.d',
  ],
};

describe('the usual add-ons', () => {
  async function lossesOf(...[kind, text, labels = {}]: AddOn): Promise<string[]> {
    const home = new LivedIn();
    const mounts = text.split(' ').map((word, index) => {
      const [, emptyDir, mountPath, readOnly] = /^(?:(.+)=)?([^:]+)(:ro)?$/.exec(word)!;
      const source = emptyDir ? { emptyDir: {} } : { hostPath: { path: mountPath } };
      return { name: emptyDir ?? `v${index}`, mountPath, readOnly: readOnly !== undefined, source };
    });
    const volumes = mounts.map(({ name, source }) => ({ name, ...source }));
    const spec = { volumes, containers: [{ name: 'main', volumeMounts: mounts }] };
    home.world.pod('add-on', 'w1', { metadata: { ...ownedBy(kind, 'add-on'), labels }, spec });
    const findings = await home.findings();
    return findings.filter(({ effect }) => effect === 'data loss').flatMap(({ lost = ['unnamed'] }) => lost);
  }

  for (const [name, addOn] of Object.entries(ADD_ONS))
    it(`reports no loss when a node with ${name} gets a new VM`, async () => {
      assert.deepEqual(await lossesOf(...addOn), []);
    });

  it('asks for one entry for Prometheus without a volume, and for a Redis of an application', async () => {
    const entry = ['emptyDir:default/add-on'];
    assert.deepEqual(await lossesOf('StatefulSet', 'prometheus-main-db=/prometheus', chart('prometheus')), entry);
    assert.deepEqual(await lossesOf('StatefulSet', 'data=/data', { app: 'redis-ha', release: 'shop' }), entry);
  });
});
