import {
  AppsV1Api,
  CoreV1Api,
  type KubernetesObject,
  KubernetesObjectApi,
  type V1Deployment,
  type V1PersistentVolumeSpec,
  type V1PodSpec,
} from '@kubernetes/client-node';
import { lastReplicaPolicy } from '../../lab/kubernetes/longhorn/manifests';
import type { LonghornNode, Volume } from '../../lab/kubernetes/longhorn/objects';
import { adminConfig } from './driver-identity';
import type { EngineLab } from './engine-lab';

type Named = KubernetesObject & { metadata: { name: string; namespace: string } };

const LONGHORN = 'longhorn-system';
const GIB = 2 ** 30;

/** Creates a bound claim with a volume on one node's disk, as local-path does, and a pod that uses it. @returns NAMESPACE/CLAIM */
export async function localVolume(
  engine: EngineLab,
  claim: string,
  node: string,
  directory = '/var/local-path-provisioner',
): Promise<string> {
  const expression = { key: 'kubernetes.io/hostname', operator: 'In', values: [node] };
  return usedVolume(engine, claim, {
    storageClassName: 'local-path',
    capacity: { storage: '1Gi' },
    hostPath: { path: `${directory}/${claim}`, type: 'DirectoryOrCreate' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } },
  });
}

/** Installs Longhorn. @param nodes those that it uses. @param path where it keeps its data */
export async function longhorn(engine: EngineLab, nodes: string[], path = '/var/lib/longhorn'): Promise<void> {
  const objects = await clientOf(engine);
  await objects.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: LONGHORN } });
  for (const policy of lastReplicaPolicy()) await objects.create(policy);
  const settings = {
    // Shorter than a replacement: without the guard, Longhorn would copy each replica to another node.
    'replica-replenishment-wait-interval': '60',
    'node-drain-policy': 'block-if-contains-last-replica',
  };
  for (const [name, value] of Object.entries(settings)) await objects.create(ofLonghorn('Setting', name, { value }));
  const disks = { default: { path, allowScheduling: true } };
  for (const node of nodes) await objects.create(ofLonghorn('Node', node, { spec: { disks } }));
  await runPod(engine, LONGHORN, 'longhorn-manager', {
    containers: [{ name: 'longhorn-manager', image: 'docker.io/longhornio/longhorn-manager:v1.10.1' }],
  });
}

/** Creates a Longhorn volume with a healthy replica on each of the nodes, and a pod that uses it. @returns NAMESPACE/CLAIM */
export async function longhornVolume(engine: EngineLab, volume: string, nodes: string[]): Promise<string> {
  const objects = await clientOf(engine);
  const size = String(GIB);
  const spec = { size, numberOfReplicas: nodes.length, staleReplicaTimeout: 30 };
  await objects.create(ofLonghorn('Volume', volume, { spec }));
  const at = new Date().toISOString();
  const times = { healthyAt: at, lastHealthyAt: at, failedAt: '', lastFailedAt: '' };
  for (const nodeID of nodes) {
    const disk = await diskOf(objects, nodeID);
    const replica = { volumeName: volume, volumeSize: size, nodeID, ...disk, ...times };
    await objects.create(ofLonghorn('Replica', `${volume}-r-${nodeID}`, { spec: replica }));
  }
  return usedVolume(engine, volume, {
    storageClassName: 'longhorn',
    capacity: { storage: '1Gi' },
    csi: { driver: 'driver.longhorn.io', volumeHandle: volume, fsType: 'ext4' },
  });
}

/** Stops the pod that uses the volume, and waits until it is detached. */
export async function stopUser(engine: EngineLab, volume: string): Promise<void> {
  const [api, objects] = [(await adminConfig(engine)).makeApiClient(AppsV1Api), await clientOf(engine)];
  await api.deleteNamespacedDeployment({ name: volume, namespace: 'default' });
  for (;;) {
    const { status } = await objects.read<Volume>(ofLonghorn('Volume', volume, {}));
    if (status?.state === 'detached') return;
    await pause();
  }
}

/** Deletes a volume that no pod uses, with its claim. */
export async function deleteLonghornVolume(engine: EngineLab, name: string): Promise<void> {
  const objects = await clientOf(engine);
  await objects.delete({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, namespace: 'default' } });
  await objects.delete({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name } });
  await objects.delete(ofLonghorn('Volume', name, {}));
}

/** Longhorn reports the disk once its manager runs. */
async function diskOf(objects: KubernetesObjectApi, name: string): Promise<{ diskID: string; diskPath: string }> {
  const header = { apiVersion: 'longhorn.io/v1beta2', kind: 'Node', metadata: { name, namespace: LONGHORN } };
  for (;;) {
    const { spec, status } = await objects.read<LonghornNode>(header);
    const diskID = status?.diskStatus['default']?.diskUUID;
    if (diskID !== undefined) return { diskID, diskPath: spec.disks['default']?.path ?? '' };
    await pause();
  }
}

async function clientOf(engine: EngineLab): Promise<KubernetesObjectApi> {
  return KubernetesObjectApi.makeApiClient(await adminConfig(engine));
}

function ofLonghorn(kind: string, name: string, fields: object): Named {
  return { apiVersion: 'longhorn.io/v1beta2', kind, metadata: { name, namespace: LONGHORN }, ...fields };
}

/** Creates a volume with its claim, and a Deployment of the same name that uses it. */
async function usedVolume(engine: EngineLab, claim: string, volume: V1PersistentVolumeSpec): Promise<string> {
  const api = (await adminConfig(engine)).makeApiClient(CoreV1Api);
  const namespace = 'default';
  const name = volume.csi?.volumeHandle ?? `pv-${claim}`;
  const accessModes = ['ReadWriteOnce'];
  const provisioner = volume.csi?.driver ?? 'rancher.io/local-path';
  await api.createPersistentVolume({
    body: {
      metadata: { name, annotations: { 'pv.kubernetes.io/provisioned-by': provisioner } },
      spec: { ...volume, accessModes, claimRef: { namespace, name: claim } },
    },
  });
  const { storageClassName = '' } = volume;
  const spec = { accessModes, storageClassName, volumeName: name, resources: { requests: volume.capacity ?? {} } };
  await api.createNamespacedPersistentVolumeClaim({ namespace, body: { metadata: { name: claim }, spec } });
  await runPod(engine, namespace, claim, {
    containers: [{ name: 'app', image: 'docker.io/library/busybox:1.37' }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: claim } }],
  });
  for (;;) {
    const { status } = await api.readNamespacedPersistentVolumeClaim({ namespace, name: claim });
    if (status?.phase === 'Bound') return `${namespace}/${claim}`;
    await pause();
  }
}

/** Creates a Deployment with one pod. */
async function runPod(
  engine: EngineLab,
  namespace: string,
  name: string,
  spec: V1PodSpec,
  labels: Record<string, string> = { app: name },
): Promise<void> {
  const api = (await adminConfig(engine)).makeApiClient(AppsV1Api);
  const body: V1Deployment = {
    metadata: { name, namespace, labels },
    spec: {
      replicas: 1,
      // The new pod could not attach the volume of the old one.
      strategy: { type: 'Recreate' },
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  };
  await api.createNamespacedDeployment({ namespace, body });
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 200));
}
