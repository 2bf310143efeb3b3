import { canStore } from '@prox-ops/operations';
import type { LinstorAccess } from '@prox-ops/operations';
import { networkOf } from '../../config/ip';
import { composeNode, disksOf, roleHardware, variantOf, type Raw } from './composeNodes';
import { networksOf, nicsOf, vipOf } from './composeNetwork';
import { findTemplates, templateIds } from './composeTemplates';
import type { Findings } from './findings';
import { at, mainDocument, strings, text } from './liveCluster';
import type { LiveProxmox, LiveVm } from './liveProxmox';
import type { Pair } from './pairing';
import { mostCommon } from './properties';

export interface LiveLinstor extends Omit<LinstorAccess, 'selector'> {
  pools: string[];
}

export interface ComposeOptions {
  /** https URL of the Proxmox API. */
  endpoint: string;
  /** URL of the image factory, if it is not the public one. */
  imageFactory: string | undefined;
  linstor: LiveLinstor | undefined;
}

export interface Composed {
  /** The sections of the stack file. */
  raw: Record<string, Raw>;
  /** Adopted templates, by the keys that prox-ops uses for them. */
  templates: Map<string, LiveVm>;
}

/** Creates the stack file for the existing cluster. What it cannot describe is added to `findings`. */
export function compose(pairs: Pair[], live: LiveProxmox, options: ComposeOptions, findings: Findings): Composed {
  const releases = composeReleases(pairs, findings);
  const templates = findTemplates(pairs, live, releases.a.talos, findings);
  const networks = networksOf(pairs);
  const roles = { controlplane: roleHardware(pairs, 'controlplane'), worker: roleHardware(pairs, 'worker') };
  const cluster = composeCluster(pairs, findings);
  const nodes = pairs.map((pair): [string, Raw] => {
    const release = pair.node.talos === releases.a.talos ? undefined : 'b';
    return [pair.node.name, composeNode(pair, { clusterName: cluster.name, roles, networks, release, findings })];
  });
  const { linstor } = options;
  const raw = {
    cluster,
    proxmox: composeProxmox(pairs, live, options, templates, findings),
    talos: composeTalos(pairs, options),
    releases: { active: 'a', ...releases },
    roles: { controlplane: withoutNone(roles.controlplane), worker: withoutNone(roles.worker) },
    ...(Object.keys(networks).length > 0 && { networks }),
    nodes: Object.fromEntries(nodes),
    ...(linstor && { linstor: composeLinstor(linstor, findings) }),
    // The first update must not write anything to the cluster.
    addons: { driverAccess: false, nvidiaRuntimeClass: false },
  };
  return { raw, templates };
}

function withoutNone({ dataDisk, ...hardware }: ReturnType<typeof roleHardware>): Raw {
  return { ...hardware, ...(dataDisk > 0 && { dataDisk }) };
}

interface RawRelease {
  talos: string;
  kubernetes: string;
}

/** Slot a is the release of most nodes. During an upgrade, the others are in slot b. */
function composeReleases(pairs: Pair[], findings: Findings): { a: RawRelease; b?: RawRelease } {
  const counts = [...new Set(pairs.map(({ node }) => node.talos))];
  const main = mostCommon(pairs.map(({ node }) => node.talos)) ?? '';
  const others = counts.filter((version) => version !== main);
  if (others.length > 1)
    findings.problem(`releases: expected at most two Talos releases at a time, found ${counts.join(', ')}`);
  const release = (talos: string): RawRelease => ({ talos, kubernetes: kubernetesOf(pairs, talos, findings) });
  const [other] = others;
  return { a: release(main), ...(other !== undefined && { b: release(other) }) };
}

function kubernetesOf(pairs: Pair[], talos: string, findings: Findings): string {
  const own = pairs.filter(({ node }) => node.talos === talos);
  const main = mostCommon(own.map(({ node }) => node.kubernetes)) ?? '';
  for (const { node } of own.filter(({ node: { kubernetes } }) => kubernetes !== main))
    findings.problem(`nodes.${node.name}: expected kubelet ${main} like the other nodes, found ${node.kubernetes}`);
  return main;
}

function composeCluster(pairs: Pair[], findings: Findings): Raw & { name: string } {
  const nodes = pairs.map(({ node }) => node);
  const main = mainDocument(nodes.find(({ role }) => role === 'controlplane')?.documents ?? []);
  const first = pairs.flatMap((pair) => nicsOf(pair).slice(0, 1));
  const cluster = at(main, 'cluster', 'network');
  const own = (...path: string[]): string[] => strings(at(main, 'machine', ...path));
  return {
    name: text(at(main, 'cluster', 'clusterName')) ?? '',
    vip: vipOf(nodes, findings),
    subnet: mostCommon(first.flatMap(({ address }) => (address === undefined ? [] : [networkOf(address)]))) ?? '',
    gateway: mostCommon(first.flatMap(({ gateway }) => gateway ?? [])) ?? '',
    nameservers: or(own('network', 'nameservers'), ['1.1.1.1', '1.0.0.1']),
    timeServers: or(own('time', 'servers'), ['time.cloudflare.com']),
    podSubnets: or(strings(at(cluster, 'podSubnets')), ['10.244.0.0/16']),
    serviceSubnets: or(strings(at(cluster, 'serviceSubnets')), ['10.96.0.0/12']),
    cni: at(cluster, 'cni', 'name') === 'none' ? 'none' : 'flannel',
  };
}

/** The configured values, or the defaults of Talos. */
function or(found: string[], otherwise: string[]): string[] {
  return found.length > 0 ? found : otherwise;
}

function composeProxmox(
  pairs: Pair[],
  live: LiveProxmox,
  { endpoint }: ComposeOptions,
  templates: Map<string, LiveVm>,
  findings: Findings,
): Raw {
  const hosts = live.hosts.map(({ storages, pci, ...host }) => ({
    ...host,
    storages: storages.map(({ name }) => name),
    ...(pci.length > 0 && { pci }),
  }));
  const nics = pairs.map(nicsOf);
  const disks = pairs.map(disksOf);
  const storage = mostCommon(disks.flatMap(([system]) => system?.storage ?? [])) ?? '';
  const trunkBridge = mostCommon(nics.flatMap(([, ...others]) => others.map(({ bridge }) => bridge)));
  return {
    endpoint,
    hosts,
    bridge: mostCommon(nics.flatMap(([first]) => first?.bridge ?? [])) ?? '',
    ...(trunkBridge !== undefined && { trunkBridge }),
    storage,
    dataStorage: mostCommon(disks.flatMap(([, data]) => data?.storage ?? [])) ?? storage,
    imageStorage: imageStorage(live, findings),
    templateIds: templateIds(
      live.hosts.map(({ name }) => name),
      live,
      templates,
    ),
    cpuType: mostCommon(pairs.map(({ vm }) => (vm.config['cpu'] ?? 'kvm64').split(',')[0] ?? '')) ?? 'host',
  };
}

/** A storage on every host that accepts imported images. */
function imageStorage({ hosts }: LiveProxmox, findings: Findings): string {
  const able = hosts.map(({ storages }) => storages.filter((one) => canStore(one, 'import')));
  const everywhere = able[0]?.find(({ name }) =>
    able.every((storages) => storages.some((other) => other.name === name)),
  );
  if (everywhere) return everywhere.name;
  findings.problem(
    'proxmox.imageStorage: expected a storage on every host with the content type `import`, found none; add it to a ' +
      'directory storage in Proxmox (Datacenter, Storage)',
  );
  return '';
}

/** The extensions of most nodes of a variant. Talos reports their names without the author. */
function composeTalos(pairs: Pair[], { imageFactory }: ComposeOptions): Raw {
  const of = (variant: 'standard' | 'gpu'): string[] => {
    const own = pairs.filter((pair) => variantOf(pair) === variant);
    const common = mostCommon((own.length > 0 ? own : pairs).map(({ node }) => node.extensions.join(' '))) ?? '';
    return common
      .split(' ')
      .filter((name) => name !== '')
      .map((name) => `siderolabs/${name}`);
  };
  const extensions = { standard: of('standard'), gpu: of('gpu') };
  return { ...(imageFactory !== undefined && { imageFactory }), imageFormat: 'qcow2', extensions };
}

function composeLinstor({ namespace, url, clientSecret, pools }: LiveLinstor, findings: Findings): Raw {
  const storagePool = mostCommon(pools);
  const names = [...new Set(pools)].sort();
  if (names.length > 1) {
    const count = (name: string): number => pools.filter((pool) => pool === name).length;
    findings.differs(
      'linstor.storagePool',
      names.map((name) => `${name} on ${count(name)} node(s)`).join(', '),
      `before a node is deleted, moves all replicas in ${storagePool} and last copies in every pool`,
      'set it to the pool whose volumes must always keep all replicas',
    );
  }
  const secret = clientSecret !== undefined && { clientSecret };
  return { ...(url !== undefined && { url }), namespace, ...secret, ...(storagePool !== undefined && { storagePool }) };
}
