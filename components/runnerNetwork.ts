import type * as k8s from '@pulumi/kubernetes';
import { TALOS_PORT } from '@prox-ops/operations/clients/talos';
import type { StackConfig } from '../config/schema';

const DNS = {
  to: [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
      podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } },
    },
  ],
  ports: [
    { protocol: 'UDP', port: 53 },
    { protocol: 'TCP', port: 53 },
  ],
};

/**
 * Allows ports to any address. The API server, the nodes and Proxmox are no pods, and in Cilium an ipBlock matches only
 * addresses outside the cluster, so it would block the API server and the nodes.
 */
function toPorts(...ports: number[]): object {
  return { ports: ports.map((port) => ({ protocol: 'TCP', port })) };
}

const HTTP = 80;
const HTTPS = 443;
const KUBERNETES = 6443;
const PROXMOX = 8006;
const LINSTOR = [3370, 3371];

/** The TCP ports that a rollout needs, besides those of GitHub and the API server. */
export function runnerPorts({ proxmox, talos, linstor, rollout, automation }: StackConfig): number[] {
  const { silences } = rollout;
  const urls = [proxmox.endpoint || undefined, talos.imageFactory, linstor?.url, silences?.url].filter(
    (url) => url !== undefined,
  );
  const service = silences?.service === undefined ? [] : [silences.port];
  const ports = [
    TALOS_PORT,
    PROXMOX,
    ...LINSTOR,
    ...urls.map(portOf),
    ...service,
    ...(automation.runners?.ports ?? []),
  ];
  return [...new Set(ports)].filter((port) => port !== HTTPS);
}

function portOf(url: string): number {
  const { port, protocol } = new URL(url);
  if (port !== '') return Number(port);
  return protocol === 'http:' ? HTTP : HTTPS;
}

/** No ingress. Egress to DNS, GitHub and the API server; for runners also to `ports`. The keys are the names. */
export function runnerPolicies(ports: number[]): Record<string, k8s.types.input.networking.v1.NetworkPolicySpec> {
  return {
    default: { podSelector: {}, policyTypes: ['Ingress', 'Egress'], egress: [DNS, toPorts(HTTPS, KUBERNETES)] },
    runners: {
      podSelector: { matchLabels: { 'app.kubernetes.io/component': 'runner' } },
      policyTypes: ['Egress'],
      egress: [toPorts(...ports)],
    },
  };
}
