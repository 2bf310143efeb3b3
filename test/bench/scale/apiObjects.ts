import { range } from 'es-toolkit/math/range';
import { Random } from '../../simulation/random';

/** Set it to get other inputs than those that the code was tuned to. */
export const SEED = Number(process.env['PROX_OPS_BENCH_SEED'] ?? 1);

export interface ClusterSize {
  pods: number;
  volumes: number;
}

const PODS_ON_WORKER = 75;
const APPS_IN_NAMESPACE = 4;
const HOST = 'kubernetes.io/hostname';
const READY = [{ type: 'Ready', status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }];
const LONGHORN = 'driver.longhorn.io';

interface App {
  name: string;
  namespace: string;
  kind: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  labels: Record<string, string>;
  /** Of each of its pods. */
  nodes: string[];
}

/** The objects of a cluster whose applications were installed with Helm, by `GROUP/RESOURCE`. */
export function clusterObjects(size: ClusterSize): Map<string, object[]> {
  const cluster = new GeneratedCluster(Math.ceil(size.pods / PODS_ON_WORKER));
  cluster.addDaemons();
  for (let index = 0; cluster.count('/pods') < size.pods; index++)
    cluster.addApp(index, cluster.count('/persistentvolumes') / size.volumes < cluster.count('/pods') / size.pods);
  return cluster.lists;
}

class GeneratedCluster {
  readonly lists = new Map<string, object[]>();
  private readonly random = new Random(SEED);
  private readonly workers: string[];

  constructor(workers: number) {
    this.workers = range(workers).map((index) => `work-${index}`);
    for (const [index, name] of ['ctrl-0', 'ctrl-1', 'ctrl-2', ...this.workers].entries()) this.addNode(name, index);
  }

  count(kind: string): number {
    return this.lists.get(kind)?.length ?? 0;
  }

  addDaemons(): void {
    for (const name of ['network', 'metrics', 'logs'])
      this.addPods({ name, namespace: 'kube-system', kind: 'DaemonSet', labels: { app: name }, nodes: this.workers });
  }

  addApp(index: number, hasVolumes: boolean): void {
    const { random } = this;
    const [name, namespace] = [`app-${index}`, `team-${Math.floor(index / APPS_IN_NAMESPACE)}`];
    if (index % APPS_IN_NAMESPACE === 0) this.add('/namespaces', { name: namespace }, {});
    // The API sorts the keys, so the first label is one that many applications share.
    const labels = {
      'app.kubernetes.io/component': random.pick(['server', 'worker', 'database']),
      'app.kubernetes.io/instance': name,
      'app.kubernetes.io/name': random.pick(['postgres', 'redis', 'web', name]),
    };
    const replicas = random.pick([1, 1, 1, 2, 2, 3, 3, 8]);
    const first = random.below(this.workers.length);
    const nodes = range(replicas).map((replica) => this.workerAt(first + replica));
    const kind = hasVolumes ? 'StatefulSet' : 'Deployment';
    const selector = { matchLabels: labels };
    const apart = { requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector: selector, topologyKey: HOST }] };
    const spread = { labelSelector: selector, topologyKey: HOST, maxSkew: 2, whenUnsatisfiable: 'DoNotSchedule' };
    const placement = random.pick([
      ...[{}, {}, {}, { topologySpreadConstraints: [spread] }],
      replicas <= 3 ? { affinity: { podAntiAffinity: apart } } : {},
    ]);
    this.addPods({ name, namespace, kind, labels, nodes }, placement);
    const template = { metadata: { labels }, spec: { ...placement, containers: [this.container(name)] } };
    const spec = { replicas, selector, template, ...(hasVolumes && { podManagementPolicy: 'OrderedReady' }) };
    const status = { replicas, readyReplicas: replicas, availableReplicas: replicas, updatedReplicas: replicas };
    this.add(`apps/${kind.toLowerCase()}s`, { name, namespace }, { spec, status });
    this.add('/services', { name, namespace }, { spec: { type: 'ClusterIP', selector: labels } });
    if (index > 0 && !random.chance(0.4)) return;
    const allowed = index === 0 ? 0 : 1;
    const counts = { currentHealthy: replicas, desiredHealthy: replicas - allowed, expectedPods: replicas };
    const budget = { spec: { maxUnavailable: allowed, selector }, status: { ...counts, disruptionsAllowed: allowed } };
    this.add('policy/poddisruptionbudgets', { name, namespace }, budget);
  }

  private workerAt(index: number): string {
    return this.workers[index % this.workers.length] ?? '';
  }

  private add(kind: string, metadata: object, rest: object): void {
    const list = this.lists.get(kind) ?? [];
    const generated = { uid: `${kind}-${list.length}`, creationTimestamp: '2026-01-01T00:00:00Z' };
    list.push({ metadata: { ...generated, ...metadata }, ...rest });
    this.lists.set(kind, list);
  }

  private addNode(name: string, index: number): void {
    const role = name.startsWith('ctrl') ? ['node-role.kubernetes.io/control-plane'] : [];
    const labels = { [HOST]: name, ...Object.fromEntries(role.map((key) => [key, ''])) };
    const room = { cpu: '32', memory: '128Gi', pods: '250' };
    const status = {
      ...{ allocatable: room, capacity: room, conditions: READY },
      addresses: [{ type: 'InternalIP', address: `127.30.1.${index + 1}` }],
      nodeInfo: { osImage: 'Talos (v1.13.9)', kubeletVersion: 'v1.36.3' },
    };
    this.add(
      '/nodes',
      { name, labels },
      { spec: { taints: role.map((key) => ({ key, effect: 'NoSchedule' })) }, status },
    );
    if (role.length > 0) return;
    const disk = { diskUUID: `disk-${name}`, storageMaximum: 2 ** 42, storageAvailable: 2 ** 41, conditions: READY };
    const disks = { spec: { disks: { data: { path: '/var/mnt/longhorn' } } }, status: { diskStatus: { data: disk } } };
    this.add('longhorn.io/nodes', { name, namespace: 'longhorn-system' }, disks);
  }

  private container(name: string): object {
    const requests = { cpu: `${10 + this.random.below(200)}m`, memory: `${32 + this.random.below(500)}Mi` };
    const env = range(this.random.below(30)).map((index) => ({ name: `SETTING_${index}`, value: `${name}-${index}` }));
    return {
      name: 'app',
      image: `example.test/${name}:1`,
      env,
      resources: { requests },
      ports: [{ containerPort: 80 }],
    };
  }

  private addPods({ name, namespace, kind, labels, nodes }: App, placement: object = {}): void {
    const owner = kind === 'Deployment' ? { kind: 'ReplicaSet', name: `${name}-abc` } : { kind, name };
    const containers = [this.container(name)];
    const hasScratch = this.random.chance(0.3);
    // A third of a real pod says which client has set each field.
    const fieldsV1 = Object.fromEntries(range(60).map((index) => [`f:field-${index}`, { '.': {}, 'f:name': {} }]));
    for (const [index, nodeName] of nodes.entries()) {
      const pod = `${owner.name}-${index}`;
      const volumes = [
        ...(hasScratch ? [{ name: 'tmp', emptyDir: {} }] : []),
        ...(kind === 'StatefulSet' ? [this.addVolume(namespace, `data-${pod}`, nodeName)] : []),
      ];
      const metadata = {
        ...{
          name: pod,
          namespace,
          labels: { ...labels, ...(kind === 'Deployment' && { 'pod-template-hash': 'abc' }) },
        },
        ownerReferences: [{ ...owner, apiVersion: 'apps/v1', controller: true }],
        managedFields: [{ manager: 'kube-controller-manager', fieldsV1 }],
      };
      const containerStatuses = [{ name: 'app', ready: true, restartCount: 0, state: { running: {} } }];
      const status = { phase: 'Running', conditions: READY, containerStatuses };
      this.add('/pods', metadata, { spec: { ...placement, nodeName, containers, volumes }, status });
    }
  }

  /** Most are on Longhorn, and the others on a node's disk. @returns the pod's entry for it. */
  private addVolume(namespace: string, claimName: string, node: string): object {
    const name = `pvc-${this.count('/persistentvolumes')}`;
    const isLocal = this.random.chance(0.2);
    const here = { nodeSelectorTerms: [{ matchExpressions: [{ key: HOST, operator: 'In', values: [node] }] }] };
    const source = isLocal
      ? { local: { path: `/var/mnt/${name}` }, nodeAffinity: { required: here } }
      : { csi: { driver: LONGHORN, volumeHandle: name } };
    const [accessModes, status] = [['ReadWriteOnce'], { phase: 'Bound' }];
    const spec = { ...source, accessModes, capacity: { storage: '1Gi' }, claimRef: { namespace, name: claimName } };
    this.add('/persistentvolumes', { name }, { spec, status });
    this.add(
      '/persistentvolumeclaims',
      { name: claimName, namespace },
      { spec: { volumeName: name, accessModes }, status },
    );
    if (!isLocal) this.addLonghornVolume(name, node);
    return { name: 'data', persistentVolumeClaim: { claimName } };
  }

  private addLonghornVolume(name: string, node: string): void {
    const [namespace, size] = ['longhorn-system', String(2 ** 30)];
    const attachment = { attacher: LONGHORN, nodeName: node, source: { persistentVolumeName: name } };
    this.add('storage.k8s.io/volumeattachments', { name }, { spec: attachment, status: { attached: true } });
    const status = { state: 'attached', robustness: 'healthy', currentNodeID: node };
    this.add('longhorn.io/volumes', { name, namespace }, { spec: { numberOfReplicas: 3, size }, status });
    this.add('longhorn.io/engines', { name, namespace }, { spec: { volumeName: name } });
    for (const copy of range(3)) {
      const nodeID = this.workerAt(this.workers.indexOf(node) + copy);
      const disk = { nodeID, diskID: `disk-${nodeID}`, diskPath: '/var/mnt/longhorn' };
      const spec = { ...disk, volumeName: name, volumeSize: size, healthyAt: '2026-01-01T00:00:00Z', failedAt: '' };
      this.add('longhorn.io/replicas', { name: `${name}-r-${copy}`, namespace }, { spec });
    }
  }
}
