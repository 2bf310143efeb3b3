import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { labRoot } from '../../locations.js';
import { daemonSet, EVERYWHERE, type Manifest } from './manifest.js';

/** Labels of the pods of network plugins. */
const NETWORK_PODS = ['cilium', 'flannel'];

export function isNetworkPod(pod: { metadata?: { labels?: Record<string, string> } }): boolean {
  return NETWORK_PODS.includes(pod.metadata?.labels?.['k8s-app'] ?? '');
}

/** What Talos applies after the bootstrap if the machine configuration requests flannel. */
export function flannel(kubernetes: string, proxyFlags: string[] = []): Record<string, Manifest[]> {
  const pod = { hostNetwork: true, priorityClassName: 'system-node-critical', tolerations: EVERYWHERE };
  const plugin = (name: string, app: string, image: string, container = {}): Manifest =>
    daemonSet({ name, namespace: 'kube-system', image, labels: { 'k8s-app': app }, pod, container });
  return {
    '05-flannel': [plugin('kube-flannel', 'flannel', 'ghcr.io/siderolabs/flannel:v0.27.4')],
    '10-kube-proxy': [
      plugin('kube-proxy', 'kube-proxy', `registry.k8s.io/kube-proxy:${kubernetes}`, {
        command: ['/usr/local/bin/kube-proxy', ...proxyFlags],
      }),
    ],
  };
}

/** The manifests of the lab's chart, to apply them without Helm. */
export function cilium(): Manifest[] {
  const templates = join(labRoot(), 'charts', 'cilium', 'templates');
  return readdirSync(templates).map((file) => parse(readFileSync(join(templates, file), 'utf8')) as Manifest);
}
