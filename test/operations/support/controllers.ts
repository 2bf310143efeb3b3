import type { World } from './world';

export const PODS = '/api/v1/namespaces/default/pods';
export const STARTING = { phase: 'Pending', conditions: [] };
export const NO_NODE = {
  phase: 'Pending',
  conditions: [{ type: 'PodScheduled', status: 'False', message: '0/6 nodes are available' }],
};

/** The metadata of a pod of this workload. */
export function of(kind: string, name: string, labels: object = {}) {
  const isDeployment = kind === 'Deployment';
  const owner = isDeployment ? { kind: 'ReplicaSet', name: `${name}-5d8f` } : { kind, name };
  return {
    labels: { app: name, ...(isDeployment && { 'pod-template-hash': '5d8f' }), ...labels },
    ownerReferences: [{ ...owner, controller: true }],
  };
}

/** A Deployment or StatefulSet with a Ready pod on each of these nodes: NAME-0, NAME-1 and so on. */
export function deploy(world: World, kind: string, name: string, nodes: string[], spec: object = {}): void {
  world.kubernetes.put(`/apis/apps/v1/namespaces/default/${kind.toLowerCase()}s/${name}`, {
    metadata: { namespace: 'default' },
    spec: { replicas: nodes.length, template: { spec } },
  });
  nodes.forEach((node, index) => world.pod(`${name}-${index}`, node, { metadata: of(kind, name), spec }));
}

/** A bound claim. @returns the part of a pod's spec that uses it. */
export function claim(world: World, name: string): object {
  world.kubernetes.put(`/api/v1/persistentvolumes/pv-${name}`, { spec: { nfs: { server: 'nas', path: '/' } } });
  world.kubernetes.put(`/api/v1/namespaces/default/persistentvolumeclaims/${name}`, {
    metadata: { namespace: 'default' },
    spec: { volumeName: `pv-${name}`, accessModes: ['ReadWriteOnce'] },
  });
  return { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }] };
}

export function dnsPod(world: World, name: string, node: string, status: object = {}): void {
  const metadata = { ...of('Deployment', 'coredns', { 'k8s-app': 'kube-dns' }), namespace: 'kube-system' };
  world.pod(name, node, { metadata, status });
  world.kubernetes.put(`/api/v1/namespaces/kube-system/pods/${name}`, world.kubernetes.at(`${PODS}/${name}`));
  world.kubernetes.remove(`${PODS}/${name}`);
}
