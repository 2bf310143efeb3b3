import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { canStore } from '@prox-ops/operations/clients/proxmox/inventory';
import type { LinstorAccess } from '@prox-ops/operations/runtime/contract/contract';
import semver from 'semver';
import type { SiteDetails, LiveHost } from '@prox-ops/operations/clients/proxmox/details';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { hasHostnameDocument, newestOlderContract } from '../../../config/releases/contract';
import type { Contract } from '../../../config/shapes/talos';
import { asWritten } from '@prox-ops/operations/talosForm/documents';
import { mapping, type Mapping } from '../../../config/reading/values';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { composeImages, composeVariants, type Variants } from './composeVariants';
import { withDerivedLabels, withSharedKeys } from './composeRoles';
import {
  apiAddress,
  clusterNetwork,
  noteLeases,
  patchedNetworks,
  withSharedBridge,
  sharedServers,
} from './composeNetwork';
import {
  composeNode,
  adoptedDataDisks,
  mappingsOf,
  unusualValues,
  placesOf,
  roleHardware,
  type NodePlacement,
} from './composeNodes';
import { noteForeignScratchDisks } from './disks';
import type { Findings } from './findings';
import { nestedValue, asText } from './liveCluster';
import type { Pair } from './pairing';
import { noteWithheld, withoutPlainSecrets } from './plainSecrets';
import { withoutEmptyValues, mostCommon } from './properties';
import { isProtected } from '../../plan/machines/vm';
import { templateName } from '../../../config/plan';
import { BUILT_IN_VARIANTS } from '../../../config/nodes/variants';
import type { Release } from '../../../config/schema';

export interface LiveLinstor extends Omit<LinstorAccess, 'selector'> {
  pools: string[];
  /** Those that have one. */
  nodes?: string[];
  placeCount?: number;
}

export interface ComposeOptions {
  /** https URL of the Proxmox API. */
  endpoint: string;
  /** In PEM, unless the system trusts Proxmox. */
  certificate?: string | undefined;
  /** URL of the image factory, if it is not the public one. */
  imageFactory: string | undefined;
  linstor: LiveLinstor | undefined;
  /** The sections of a draft that the owner has edited. */
  draft?: Mapping | undefined;
}

export interface ComposedStackFile {
  /** The sections of the stack file. */
  raw: Record<string, Mapping>;
}

/** Creates the stack file for the existing cluster, without `vm` and patches. Its problems are added to `findings`. */
export function composeStackFile(
  pairs: Pair[],
  live: SiteDetails,
  options: ComposeOptions,
  findings: Findings,
): ComposedStackFile {
  const { linstor, endpoint, certificate } = options;
  const variants = composeVariants(pairs);
  const releases = composeReleases(pairs, variants, findings);
  const networks: Record<string, Mapping> = {};
  const vms = pairs.filter(({ metal }) => !metal);
  const roles = { controlplane: roleHardware(vms, 'controlplane'), worker: roleHardware(vms, 'worker') };
  const cluster = composeCluster(pairs, findings);
  const ipv6Subnet = asText(nestedValue(cluster, 'ipv6', 'subnet'));
  const found = pairs.map((pair): [string, Mapping] => {
    const { name, role, talos } = pair.node;
    const own = { role: roles[role], places: placesOn(pair.vm.host, pairs), variant: variants.of[name] ?? 'standard' };
    const release = talos === releases.a.talos ? undefined : 'b';
    return [name, composeNode(pair, { ...own, clusterName: cluster.name, ipv6Subnet, networks, release })];
  });
  const { region, nodes } = withDerivedLabels(found);
  const isAllMetal = vms.length === 0 && pairs.length > 0;
  const shared = withSharedKeys(roles, nodes, pairs);
  const further = withSharedBridge(networks, nodes);
  noteLeases(pairs, findings);
  noteOldTemplates(vms, live, variants, findings);
  noteProtection(vms, findings);
  noteForeignScratchDisks(vms, findings);
  const raw = withoutEmptyValues({
    cluster,
    proxmox: isAllMetal
      ? undefined
      : {
          endpoint,
          certificate,
          region,
          ...composeProxmox(vms, live, findings),
          trunkBridge: further.trunkBridge,
          templateIds: templateIds(live, variants),
        },
    talos: composeTalos(pairs, variants, options),
    releases: { active: 'a', ...releases },
    roles: isAllMetal ? undefined : shared.roles,
    networks: { ...further.networks, ...patchedNetworks(vms, cluster, networks) },
    nodes: shared.nodes,
    linstor: linstor && composeLinstor(linstor, findings),
    // The first update must not write anything to the cluster.
    addons: { driverAccess: false, nvidiaRuntimeClass: false },
  });
  // Drops the keys without a value.
  const plain = withoutPlainSecrets(JSON.parse(JSON.stringify(raw)) as Mapping);
  noteWithheld(plain.withheld, options.draft, findings);
  return { raw: plain.raw as ComposedStackFile['raw'] };
}

type RawRelease = Omit<Release, 'images'> & { images: Mapping | undefined };

/** Slot a is the release of most nodes. During an upgrade, the others are in slot b. */
function composeReleases(pairs: Pair[], { of }: Variants, findings: Findings): { a: RawRelease; b?: RawRelease } {
  const versions = [...new Set(pairs.map(({ node }) => node.talos))];
  const main = mostCommon(pairs.map(({ node }) => node.talos)) ?? '';
  const release = (talos: string): RawRelease => {
    const own = pairs.filter(({ node }) => node.talos === talos);
    const kubernetes = mostCommon(own.map(({ node }) => node.kubernetes)) ?? '';
    return { talos, kubernetes, images: composeImages(own, of, findings) };
  };
  const other = versions.find((version) => version !== main);
  return { a: release(main), ...(other !== undefined && { b: release(other) }) };
}

function composeCluster(pairs: Pair[], findings: Findings): Mapping & { name: string } {
  const controlPlanes = pairs.filter(({ node }) => node.role === 'controlplane');
  const main = mainDocument(controlPlanes[0]?.documents ?? []);
  const network = clusterNetwork(pairs, main, findings);
  return {
    name: asText(nestedValue(main, 'cluster', 'clusterName')) ?? '',
    ...apiAddress(controlPlanes, network),
    ...network,
    ...sharedServers(pairs),
    cni: (nestedValue(main, 'cluster', 'network', 'cni', 'name') ?? 'flannel') === 'flannel' ? 'flannel' : 'none',
    allowSchedulingOnControlPlanes: sharedScheduling(controlPlanes),
  };
}

/** Undefined if only patches can say it, because they would then override the key. */
function sharedScheduling(controlPlanes: Pair[]): boolean | undefined {
  const sections = controlPlanes.map(({ documents }) => mapping(mainDocument(documents)['cluster']));
  const [value, ...others] = new Set(sections.map((one) => one['allowSchedulingOnControlPlanes'] === true));
  return others.length > 0 || sections.some((one) => one['allowSchedulingOnMasters'] === true) ? undefined : value;
}

/** The bridge and storages of most nodes on a host; without a host, or without a node on it, those of the cluster. */
function placesOn(host: string | undefined, pairs: Pair[]): NodePlacement {
  const own = pairs.filter(({ vm }) => vm.host === host);
  const common = (key: keyof NodePlacement): string | undefined =>
    mostCommon((own.length > 0 ? own : pairs).flatMap((pair) => placesOf(pair)[key] ?? []));
  return {
    bridge: common('bridge'),
    storage: common('storage'),
    dataStorage: common('dataStorage') ?? common('storage'),
  };
}

function composeProxmox(pairs: Pair[], live: SiteDetails, findings: Findings): Mapping {
  const imageStorage = mostCommon(live.hosts.flatMap(imageStorages)) ?? 'local';
  const usual = { ...placesOn(undefined, pairs), imageStorage };
  const hosts = live.hosts.map((host) => {
    const own = pairs.filter(({ vm }) => vm.host === host.name);
    const able = imageStorages(host);
    if (own.length > 0 && able.length === 0)
      findings.problem(
        `${host.name} cannot download Talos images, because none of its storages has the content type ` +
          '`import`. Add it to a directory storage in Proxmox: Datacenter > Storage.',
      );
    const used = (kind: string): string[] => own.flatMap((pair) => mappingsOf(pair, kind));
    const places = { ...placesOn(host.name, pairs), imageStorage: able.includes(imageStorage) ? undefined : able[0] };
    return withoutEmptyValues({
      ...{ name: host.name, memory: host.memory, cores: host.cores, bridges: host.bridges },
      storages: host.storages.map(({ name }) => name),
      pci: [...used('hostpci'), ...host.pci.filter((name) => !used('hostpci').includes(name))],
      usb: used('usb'),
      ...unusualValues(places, usual),
    });
  });
  const flags = pairs.flatMap((pair) => adoptedDataDisks(pair).map((disk) => pair.options[keyOf(disk)]?.['backup']));
  const backupDataDisks = flags.length === 0 ? undefined : flags.some((flag) => flag !== '0');
  return {
    hosts,
    ...usual,
    backupDataDisks,
    cpuType: mostCommon(pairs.map(({ options }) => options['cpu']?.['cputype'] ?? 'kvm64')),
  };
}

/** The first `up` creates templates, also for a cluster that prox-ops had built. Only the owner knows who else uses the old ones. */
function noteOldTemplates(pairs: Pair[], { vms }: SiteDetails, { of }: Variants, findings: Findings): void {
  const names = pairs.map(({ node, vm }) => templateName(node.talos, of[node.name] ?? 'standard', vm.host));
  const ids = vms.filter(({ template, name }) => template && names.includes(name)).map(({ vmId }) => String(vmId));
  if (ids.length === 0) return;
  findings.differs(
    'proxmox.templateIds',
    ids.join(', '),
    'new templates with free ids',
    'delete the old templates in Proxmox, unless another cluster uses them',
    `The cluster gets new templates, and no longer needs those that prox-ops made earlier: ${named(ids, Infinity)}. ` +
      'Delete them in Proxmox, unless another cluster uses them.',
  );
}

function noteProtection(pairs: Pair[], findings: Findings): void {
  const names = pairs.filter(({ options }) => isProtected(options)).map(({ node }) => node.name);
  if (names.length === 0) return;
  const settle = 'turn Protection off in the options of its VM';
  findings.differs(
    `${names.join(', ')}: protection`,
    'on',
    'off',
    `before a node is replaced or removed, ${settle}`,
    `Proxmox protects the ${names.length === 1 ? 'VM' : 'VMs'} of ${named(names, Infinity)} from deletion, so every release is ` +
      `installed in place. Before you replace or remove such a node, ${settle}.`,
  );
}

/** First ids of the two slots and of named variants. Their ranges are free. */
function templateIds({ hosts, vms, containerIds }: SiteDetails, variants: Variants): Record<string, number> {
  const width = hosts.length * 2;
  const step = Math.ceil(width / 10) * 10;
  const used = [...vms.map(({ vmId }) => vmId), ...containerIds];
  const ids: Record<string, number> = {};
  const namedVariants = Object.keys(variants.extensions).filter((one) => !BUILT_IN_VARIANTS.includes(one));
  let first = 9000;
  for (const range of ['a', 'b', ...namedVariants]) {
    while (used.some((id) => id >= first && id < first + width)) first += step;
    ids[range] = first;
    first += step;
  }
  return ids;
}

function imageStorages({ storages }: LiveHost): string[] {
  return storages.filter((one) => canStore(one, 'import')).map(({ name }) => name);
}

function composeTalos(pairs: Pair[], variants: Variants, { imageFactory }: ComposeOptions): Mapping {
  const { extensions, kernelArgs, customization, secureBoot } = variants;
  return withoutEmptyValues({
    contract: contractFor(pairs),
    imageFactory,
    imageFormat: 'qcow2',
    extensions,
    kernelArgs,
    customization,
    secureBoot,
  });
}

/** A cluster that was upgraded still has the form of its first release. Only `talosctl gen config` writes these kinds. */
function contractFor(pairs: Pair[]): Contract {
  const nodes = pairs.map(({ node }) => node);
  const allHave = (kind: string, some: typeof nodes): boolean =>
    some.every(({ configuration }) => asWritten(configuration).some((one) => one['kind'] === kind));
  const controlPlanes = nodes.filter(({ role }) => role === 'controlplane');
  if (allHave('KubeClusterConfig', nodes)) return allHave('EtcdCAConfig', controlPlanes) ? 'v1.15' : 'v1.14';
  const newest = newestOlderContract(semver.sort(nodes.map(({ talos }) => talos))[0] ?? 'v1.0.0');
  return pairs.some(hasOldForm) && hasHostnameDocument(newest) ? 'v1.11' : newest;
}

/** A configuration that people maintain may keep the line `rbac` next to the documents of a newer form. */
function hasOldForm({ documents }: Pair): boolean {
  const has = (feature: string): boolean =>
    nestedValue(mainDocument(documents), 'machine', 'features', feature) !== undefined;
  return has('stableHostname') || (has('rbac') && !documents.some(({ kind }) => kind === 'HostnameConfig'));
}

function composeLinstor({ namespace, url, clientSecret, pools, placeCount }: LiveLinstor, findings: Findings): Mapping {
  const storagePool = mostCommon(pools);
  const names = [...new Set(pools)].sort();
  if (names.length > 1) {
    const count = (name: string): number => pools.filter((pool) => pool === name).length;
    findings.differs(
      'linstor.storagePool',
      names.map((name) => `${name} on ${counted(count(name), 'node')}`).join(', '),
      `before a node is deleted, moves all replicas in ${storagePool} and last copies in every pool`,
      'set it to the pool whose volumes must always keep all replicas',
      `LINSTOR has the storage pools ${named(names)}, and only ${storagePool} keeps all its replicas when ` +
        'a node is deleted. The others keep their last copy. If another pool matters more, set it as ' +
        'linstor.storagePool.',
    );
  }
  return { url, namespace, clientSecret, storagePool, placeCount };
}
