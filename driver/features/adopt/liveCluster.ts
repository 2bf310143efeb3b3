import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { holds, talosAddress, type Node as KubernetesNode } from '@prox-ops/operations/clients/kubernetesObjects';
import { TalosError, type TalosCli } from '@prox-ops/operations/clients/talos';
import type { Link } from '@prox-ops/operations/clients/talosOutput';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { familyOf } from '../../../config/values/ip';
import { textsIn, valueAt, type Mapping } from '../../../config/reading/values';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { readImage, type LiveImage } from '../../plan/machines/image';

export interface LiveNode extends LiveImage {
  name: string;
  role: 'controlplane' | 'worker';
  /** The kubelet's address. */
  address: string;
  /** The kubelet's IPv6 address, if it has one. */
  ipv6?: string | undefined;
  /** Addresses of all interfaces in CIDR notation. */
  addresses: string[];
  links?: Link[];
  /** Talos shows that its address is not from DHCP. It may be from the dashboard or a kernel argument. */
  hasFixedAddress?: boolean;
  /** Lower case. */
  uuid: string;
  ready: boolean;
  kubernetes: string;
  talos: string;
  /** Like `nocloud` or `metal`. */
  platform?: string | undefined;
  /** Those in use, also if they are from DHCP. */
  gateways: string[];
  nameservers: string[];
  /** Secret: the current machine configuration. */
  configuration: string;
  /** Secret: the same, parsed. */
  documents: Mapping[];
}

/** Reads every node from Kubernetes and Talos. Changes nothing. @throws KubernetesError, TalosError. */
export async function readLiveNodes(kubernetes: Kubernetes, talos: TalosCli): Promise<LiveNode[]> {
  const nodes = (await kubernetes.list<KubernetesNode>('/api/v1/nodes')) ?? [];
  const read: LiveNode[] = [];
  // Sequential, because each call starts a talosctl process, and a large cluster would need hundreds at once.
  for (const node of nodes) read.push(await readNode(node, talos));
  return read;
}

async function readNode(node: KubernetesNode, talos: TalosCli): Promise<LiveNode> {
  const { status, metadata } = node;
  const own = (status?.addresses ?? []).filter(({ type }) => type === 'InternalIP').map((one) => one.address);
  const address = talosAddress(node) ?? '';
  // Only needed if the machine configuration lacks them.
  const inUse = (kind: string): Promise<Mapping[]> =>
    talos.specs(address, kind).catch((error: unknown) => {
      if (error instanceof TalosError && error.trouble !== 'unreachable') return [];
      throw error;
    });
  const [version, image, configuration, addresses, routes, resolvers, links, sources, [machine]] = await Promise.all([
    talos.version(address),
    readImage(talos, address),
    talos.machineConfiguration(address),
    talos.linkAddresses(address),
    inUse('routes'),
    inUse('resolvers'),
    talos.links(address),
    inUse('addressspecs'),
    inUse('platformmetadata'),
  ]);
  const documents = documentsOf(configuration);
  return {
    name: metadata.name,
    role: nestedValue(mainDocument(documents), 'machine', 'type') === 'worker' ? 'worker' : 'controlplane',
    address,
    ipv6: own.find((one) => familyOf(one) === 6),
    addresses: addresses.map((found) => found.address),
    links,
    hasFixedAddress: sources.some(
      (one) => String(one['address']).startsWith(`${address}/`) && one['layer'] !== 'operator',
    ),
    uuid: status?.nodeInfo?.systemUUID.toLowerCase() ?? '',
    ready: holds(node, 'Ready'),
    kubernetes: status?.nodeInfo?.kubeletVersion ?? '',
    talos: version,
    platform: asText(machine?.['platform']),
    ...image,
    gateways: routes.flatMap(({ dst, table, gateway }) => (!dst && table === 'main' && asText(gateway)) || []),
    nameservers: resolvers.flatMap(({ dnsServers }) => textsIn(dnsServers)),
    configuration,
    documents,
  };
}

/** The value at a path of nested objects; undefined if it does not exist. */
export function nestedValue(value: unknown, ...path: string[]): unknown {
  return valueAt(value, path);
}

export function asText(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}
