import { Cluster } from 'prox-ops';

const cluster = new Cluster('home');
export const { kubeconfig, talosconfig } = cluster;

// Lines for /etc/hosts or your DNS server: pulumi stack output hosts
export const hosts = cluster.nodes.apply((nodes) => nodes.map((node) => `${node.address} ${node.name}`).join('\n'));
