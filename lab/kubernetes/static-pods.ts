import { createHash } from 'node:crypto';
import type { V1Node, V1Pod } from '@kubernetes/client-node';
import type { Machine } from '../world/world.js';

/** Talos runs etcd as a service, so it is not among the static pods. */
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const MIRROR = 'kubernetes.io/config.mirror';
const REVISION = 'talos.dev/config-version';

/** The static pods as Talos defines them, by name. */
export function staticPodsOf(revision: string): Record<string, V1Pod> {
  const annotations = { [REVISION]: revision };
  return Object.fromEntries(COMPONENTS.map((name) => [name, { metadata: { name, annotations } }]));
}

/** The kubelet creates mirror pods, so that the API shows a control plane's static pods. */
export function mirrorPods(machine: Machine, node: V1Node, seen: Date): V1Pod[] {
  return machine.role === 'controlplane' ? COMPONENTS.map((name) => mirrorPod(name, machine, node, seen)) : [];
}

/** Whether the mirror pod shows an older static pod. Then the kubelet replaces it. */
export function isOutdated(pod: V1Pod, now: V1Pod): boolean {
  return pod.metadata?.annotations?.[MIRROR] !== now.metadata?.annotations?.[MIRROR];
}

export function isMirrorPod(pod: V1Pod): boolean {
  return pod.metadata?.annotations?.[MIRROR] !== undefined;
}

function mirrorPod(component: string, machine: Machine, node: V1Node, seen: Date): V1Pod {
  const { staticPods: version, staticPodsRevision: revision = '1' } = machine;
  const hash = createHash('md5').update(`${component} ${machine.node} ${version} ${revision}`).digest('hex');
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: `${component}-${machine.node}`,
      namespace: 'kube-system',
      labels: { 'k8s-app': component, tier: 'control-plane', 'talos.dev/component': component },
      annotations: {
        [MIRROR]: hash,
        'kubernetes.io/config.hash': hash,
        'kubernetes.io/config.seen': seen.toISOString(),
        'kubernetes.io/config.source': 'file',
        [REVISION]: revision,
      },
      ownerReferences: [
        { apiVersion: 'v1', kind: 'Node', name: machine.node, uid: node.metadata!.uid!, controller: true },
      ],
    },
    spec: {
      nodeName: machine.node,
      hostNetwork: true,
      priorityClassName: 'system-cluster-critical',
      enableServiceLinks: false,
      tolerations: [{ operator: 'Exists', effect: 'NoExecute' }],
      containers: [
        {
          name: component,
          image: `registry.k8s.io/${component}:${version}`,
          resources: { requests: { cpu: '100m', memory: '128Mi' } },
        },
      ],
    },
  };
}
