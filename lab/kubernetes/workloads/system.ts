import type { ClusterPki } from '../../world/world.js';
import { budget, deployment, ON_CONTROL_PLANES, ratherApart, service, type Manifest } from './manifest.js';
import { flannel } from './network.js';

/** What Talos creates in a new cluster, by the id of the manifest. It never updates them. */
export function talosManifests(
  cluster: Pick<ClusterPki, 'flannel' | 'kubernetesVersion' | 'proxyFlags' | 'lacksDns'>,
): Record<string, Manifest[]> {
  return {
    ...(cluster.flannel && flannel(cluster.kubernetesVersion, cluster.proxyFlags)),
    ...(!cluster.lacksDns && { '11-core-dns': clusterDns() }),
  };
}

/** Cluster DNS as Talos installs it. */
export function clusterDns(): Manifest[] {
  return [
    deployment({
      name: 'coredns',
      namespace: 'kube-system',
      image: 'registry.k8s.io/coredns/coredns:v1.12.4',
      replicas: 2,
      labels: { 'k8s-app': 'kube-dns' },
      pod: {
        dnsPolicy: 'Default',
        priorityClassName: 'system-cluster-critical',
        tolerations: ON_CONTROL_PLANES,
        topologySpreadConstraints: ratherApart('coredns'),
      },
      spec: { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } } },
    }),
    { ...service('coredns', 'kube-system', 53), metadata: { name: 'kube-dns', namespace: 'kube-system' } },
  ];
}

/** If both replicas run on one node, a drain must evict them one after the other. */
export function dnsBudget(): Manifest {
  return budget('coredns', 'kube-system', { minAvailable: 1 });
}
