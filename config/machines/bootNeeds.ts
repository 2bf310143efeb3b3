import { isIPv6 } from 'node:net';
import type { BootNeed } from '@prox-ops/operations/runtime/contract/contract';
import { hostOf, shortForm } from '../values/ip';
import { tracedLayers } from './machinePatches';
import { planCluster, type NodePlan } from '../plan';
import type { StackConfig } from '../schema';

interface Mirror {
  endpoints?: (string | { url?: string })[];
  skipFallback?: boolean;
}

/** The parts of a patch that name servers. A RegistryMirrorConfig is a mirror itself. */
interface Layer extends Mirror {
  kind?: string;
  name?: string;
  machine?: {
    network?: { nameservers?: unknown };
    time?: { servers?: unknown; disabled?: boolean };
    registries?: { mirrors?: Record<string, Mirror | null> };
  };
}

type Need = Omit<BootNeed, 'nodes'>;

/** They have the images of the kubelet, etcd, the control plane and Cilium. */
const BOOT_REGISTRIES = ['ghcr.io', 'registry.k8s.io', 'gcr.io', 'quay.io'];

/** The servers without which the machines get no kubelet, from the stack file and its patches. */
export function bootNeeds(config: StackConfig): BootNeed[] {
  const needs = new Map<string, BootNeed>();
  for (const node of planCluster(config).nodes)
    for (const need of needsOf(config, node).filter(({ servers }) => servers.length > 0)) {
      const key = JSON.stringify(need);
      needs.set(key, { ...need, nodes: [...new Set([...(needs.get(key)?.nodes ?? []), node.name])] });
    }
  return [...needs.values()];
}

/** Talos appends the lists of several patches. */
function needsOf(config: StackConfig, node: NodePlan): Need[] {
  const layers = tracedLayers(config, node, '').map(({ patch }) => patch) as Layer[];
  const at = (port: number, lists: unknown[]): Need['servers'] =>
    lists.flat().flatMap((host) => (typeof host === 'string' ? { host: canonical(host), port } : []));
  const nameservers = layers.map(({ machine }) => machine?.network?.nameservers);
  const times = layers.flatMap(({ machine }) => machine?.time ?? []);
  const timeServers = times.some(({ disabled }) => disabled === true) ? [] : times.map(({ servers }) => servers);
  return [
    { what: 'names', setting: 'cluster.nameservers', servers: at(53, nameservers) },
    { what: 'time', setting: 'cluster.timeServers', servers: at(123, timeServers) },
    ...BOOT_REGISTRIES.map((registry) => mirrorNeed(registry, layers)),
  ];
}

function mirrorNeed(registry: string, layers: Layer[]): Need {
  const of = (name: string): Mirror[] =>
    layers.flatMap((layer) =>
      layer.kind === 'RegistryMirrorConfig' && layer.name === name
        ? layer
        : (layer.machine?.registries?.mirrors?.[name] ?? []),
    );
  const mirrors = of(registry).length > 0 ? of(registry) : of('*');
  const servers = mirrors
    .flatMap(({ endpoints }) => endpoints ?? [])
    .map((endpoint) => (typeof endpoint === 'string' ? endpoint : (endpoint.url ?? '')))
    .filter((url) => URL.canParse(url))
    .map((url) => ({ host: hostOf(url), port: Number(new URL(url).port || (url.startsWith('http:') ? 80 : 443)) }));
  const hasFallback = !mirrors.some(({ skipFallback }) => skipFallback === true);
  return { what: 'images', setting: 'talos.registryMirrors', servers, ...(hasFallback && { hasFallback }) };
}

/** Kubernetes shows an IPv6 address in its short form. */
function canonical(host: string): string {
  return isIPv6(host) ? shortForm(host) : host;
}
