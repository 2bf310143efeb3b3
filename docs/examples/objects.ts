import * as k8s from '@pulumi/kubernetes';
import { Cluster } from 'prox-ops';

const cluster = new Cluster('home');
export const { kubeconfig, talosconfig } = cluster;

// A ConfigMap with the Talos release of each node.
const data = cluster.nodes.apply((nodes) => Object.fromEntries(nodes.map((node) => [node.name, node.release.talos])));
const metadata = { name: 'nodes', namespace: 'default' };
new k8s.core.v1.ConfigMap('nodes', { metadata, data }, cluster.kubernetesOptions);
