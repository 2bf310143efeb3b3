import { createHash } from 'node:crypto';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { ChangedInPlace } from '@prox-ops/operations/runtime/contract/runContext';
import { uniqBy } from 'es-toolkit/array/uniqBy';
import { installedAutomation } from './addOns/installed';
import { hasSecureBoot, ownImageOf, whyNoDisk } from './nodes/images';
import { urlHost } from './values/ip';
import { etcdAddressesOf, ipv6Of } from './nodes/nodeAddresses';
import { foundTemplate, foundVmName, keptProperties, type EarlierTemplate } from './migrations/adopted';
import type { Hardware, Metal, NodeConfig, Release, Slot, StackConfig, Variant } from './schema';
import {
  dataDiskSlots,
  plannedDataDisks,
  hardwareOf,
  hasSatellite,
  placeOf,
  type DataDiskPlan,
} from './nodes/placement';
import type { VmArguments } from './shapes/vm';
import { getsGpuSetup, hasGuestAgent, getsNvidiaSetup, templateId } from './nodes/variants';
import { topologyLabels } from './nodes/topology';
import { vmArgumentsOf } from './nodes/vmArguments';

/**
 * The plan is pure: the same configuration always gives the same ids, addresses, MACs, UUIDs, templates and order.
 * It must not depend on the position of a node in the file, or a new node would change the others.
 */

export interface TemplatePlan {
  /** `a-thor-gpu`: slot, host, variant. */
  key: string;
  slot: Slot;
  host: string;
  variant: Variant;
  vmId: number;
  /** VM name, with the release. */
  name: string;
  release: Release;
  /** For an adopted template, which stays unchanged. */
  found?: EarlierTemplate;
}

export interface NicPlan {
  bridge: string;
  mac: string;
  vlan?: number;
  mtu?: number;
  /** In CIDR notation. A trunk has none. */
  address?: string;
  /** In CIDR notation. Only the first NIC of a dual-stack cluster has one, in addition to `address`. */
  ipv6?: string;
  /** The network's name in the stack file. The first NIC and a trunk have none. */
  network?: string;
  /** A trunk's VLAN tags, sorted. Empty for all VLANs of the bridge, undefined for other NICs. */
  trunks?: number[];
}

export interface StartupPlan {
  order: number;
  /** Seconds. */
  upDelay?: number;
  /** Seconds. */
  downDelay?: number;
}

export interface NodePlan {
  name: string;
  role: NodeConfig['role'];
  /** It has no VM. Then `vmId` is 0, and `host`, `template` and the hardware are empty. */
  metal?: Metal | undefined;
  vmId: number;
  /** Of its VM, if that is not `name`. */
  vmName?: string;
  host: string;
  /** See `NodeTarget`. Its template is on that host. */
  home?: string;
  address: string;
  /** See `NodeTarget`. */
  etcdAddresses?: string[];
  /** SMBIOS system UUID. */
  uuid: string;
  variant: Variant;
  slot: Slot;
  release: Release;
  /** Its own installer, if the image factory does not build its image. */
  installer?: string;
  /** Key of the template it is cloned from. There is none without a disk image. */
  template: string;
  templateVmId: number;
  nics: NicPlan[];
  pci: string[];
  usb: string[];
  /** Of the system disk. */
  storage: string;
  dataDisks: DataDiskPlan[];
  pool?: string;
  cpuType: string;
  vm: VmArguments;
  /** The role's hardware with the node's own overrides. */
  hardware: Hardware;
  /** Whether it has a LINSTOR satellite, because it has a data disk. */
  satellite: boolean;
  bios: NodeConfig['bios'];
  startup: StartupPlan;
  onBoot: boolean;
  /** All Proxmox tags, sorted and without duplicates. */
  tags: string[];
  labels: Record<string, string>;
  taints: Record<string, string>;
  /** The node's own patches of its machine configuration. */
  patches: Record<string, unknown>[];
  /** It was upgraded in place, and this update records it. */
  upgraded?: true;
  /** It is changed in place, and keeps this although the stack file has something else. */
  inPlace?: ChangedInPlace;
  /** Inputs of its VM or its machine configuration that this update leaves as they are. A new VM gets all. */
  keeps?: string[];
  /** A VM that this update creates is a linked clone. */
  linked?: true;
  /** That linked clone starts only when it has taken the copy of its template that the run has made. */
  awaitsDisk?: true;
  /** Version of the kubelet, if it is not the release's. */
  kubelet?: string;
  /** This update restores the node after a stopped replacement. Its VM and configuration stay unchanged. */
  kept?: NodeTarget;
}

export interface AddonsPlan {
  driverAccess: boolean;
  nvidiaRuntimeClass: boolean;
  linstorHostDevices: string[];
  /** Runners, the rollout trigger or the ConfigMap for Flux. */
  automation: boolean;
  /** The first build installs Cilium. */
  cilium: boolean;
  /** The first build installs Flux or Argo CD. */
  gitops: boolean;
  /** The first build installs the entries of `prox-ops:bootstrap`. */
  bootstrap?: true;
}

/** What the lifecycle steps need to know about a node. */
export function targetOf(node: NodePlan): NodeTarget {
  const { name, role, vmId, uuid, host, address, satellite, vmName, kept } = node;
  if (kept) return kept;
  const dataSlots = dataDiskSlots(node.dataDisks);
  const optional = {
    ...(node.metal && { metal: true as const, keepsDataDisk: true as const }),
    ...(node.home !== undefined && { home: node.home }),
    ...(vmName !== undefined && { vmName }),
    ...(dataSlots && { dataSlots }),
    ...(node.etcdAddresses && { etcdAddresses: node.etcdAddresses }),
  };
  return { name, role, vmId, uuid, host, address, satellite, ...optional };
}

/** Whether there are any add-ons. Without them there is no Kubernetes provider either, which connects to the API at once. */
export function wantsAddOns({ addons }: Pick<ClusterPlan, 'addons'>): boolean {
  const { linstorHostDevices, ...switches } = addons;
  return linstorHostDevices.length > 0 || Object.values(switches).includes(true);
}

export interface ClusterPlan {
  templates: TemplatePlan[];
  /** In the order in which nodes are replaced: control planes first, then workers. */
  nodes: NodePlan[];
  controlPlanes: NodePlan[];
  /** The control plane that bootstraps etcd. */
  first: NodePlan;
  /** URL of the Kubernetes API. */
  endpoint: string;
  addons: AddonsPlan;
}

/** Turns a valid configuration into the plan. */
export function planCluster(config: StackConfig): ClusterPlan {
  const nodes = Object.entries(config.nodes)
    .map(([name, node]) => planNode(config, name, node))
    .sort(replacementOrder);
  const controlPlanes = nodes.filter((node) => node.role === 'controlplane');
  const first = controlPlanes[0];
  if (!first) throw new Error('a cluster has at least one control plane; validate() lets no other configuration pass');
  const endpoint = config.cluster.endpoint ?? `https://${urlHost(config.cluster.vip ?? first.address)}:6443`;
  return { templates: planTemplates(config), nodes, controlPlanes, first, endpoint, addons: planAddons(config) };
}

/** Control planes first, then by VM id, so that a new node does not change the order of the others. Nodes without one follow. */
export function replacementOrder<T extends Pick<NodePlan, 'name' | 'role' | 'vmId'>>(left: T, right: T): number {
  if (left.role !== right.role) return left.role === 'controlplane' ? -1 : 1;
  if (left.vmId === 0 && right.vmId === 0) return left.name.localeCompare(right.name, 'en', { numeric: true });
  return (left.vmId || Infinity) - (right.vmId || Infinity);
}

function planNode(config: StackConfig, name: string, node: NodeConfig): NodePlan {
  const slot = node.release ?? config.releases.active;
  const identity = identityOf(config, name);
  const hardware = hardwareOf(config, node);
  const keeps = keptProperties(config, name);
  const vmName = vmNameOf(config, name);
  const installer = ownImageOf(config, { slot, variant: node.variant })?.installer;
  const etcdAddresses = etcdAddressesOf(config, node);
  const [vm, pool] = [vmArgumentsOf(config, node), node.pool ?? config.proxmox.pool];
  return {
    name,
    role: node.role,
    ...(node.metal && { metal: node.metal }),
    vmId: node.vmId,
    ...(vmName !== name && { vmName }),
    host: node.host,
    address: node.address,
    ...(etcdAddresses.length > 0 && { etcdAddresses }),
    uuid: node.uuid ?? stableUuid(identity),
    variant: node.variant,
    slot,
    release: releaseOf(config, slot),
    ...(installer !== undefined && { installer }),
    template: node.metal ? '' : templateKey(slot, node.host, node.variant),
    templateVmId: node.metal ? 0 : templateVmId(config, slot, node.host, node.variant),
    nics: planNics(config, name, node),
    pci: node.pci,
    usb: node.usb,
    storage: placeOf(config, node, 'storage'),
    dataDisks: plannedDataDisks(config, node),
    ...(pool !== undefined && { pool }),
    cpuType: vm.cpu?.type ?? config.proxmox.cpuType,
    vm,
    hardware,
    satellite: hasSatellite(config, node),
    bios: node.bios,
    startup: planStartup(node, hasGuestAgent(config, node.variant)),
    onBoot: node.onBoot,
    tags: [...new Set([...ownTags(config, node), ...(getsGpuSetup(config, node) ? ['gpu'] : []), ...node.tags])].sort(),
    labels: { ...topologyLabels(config, node), ...node.labels },
    taints: node.taints,
    patches: node.patches,
    ...(keeps.length > 0 && { keeps }),
  };
}

export function vmNameOf(config: StackConfig | undefined, node: string): string {
  return config?.nodes[node]?.vmName ?? (config && foundVmName(config, node)) ?? node;
}

/** The tags that prox-ops sets on every node. */
export function ownTags(
  { cluster }: { cluster: { name: string } },
  { role, variant }: Pick<NodeConfig, 'role' | 'variant'>,
): string[] {
  return ['prox-ops', cluster.name, role, variant];
}

/** Tags that the stack file must not set. */
export function reservedTags(...of: Parameters<typeof ownTags>): string[] {
  return [...ownTags(...of), 'template', 'controlplane', 'worker', 'standard', 'gpu'];
}

/**
 * Seconds for a node to stop with its host. Through the guest agent, Talos first waits up to a minute for its cordon, and
 * then drains for up to five minutes. Proxmox would cut the power after three. Without the agent, Talos does not drain.
 */
const SHUTDOWN_SECONDS = 600;

/** Control planes start first, because workers need their API. */
function planStartup({ role, startup }: NodeConfig, hasAgent: boolean): StartupPlan {
  const { order = role === 'controlplane' ? 1 : 2, upDelay } = startup;
  const downDelay = startup.downDelay ?? (hasAgent ? SHUTDOWN_SECONDS : undefined);
  return { order, ...(upDelay !== undefined && { upDelay }), ...(downDelay !== undefined && { downDelay }) };
}

function planAddons(config: StackConfig): AddonsPlan {
  const { addons, automation, bootstrap = [], cluster, gitops, nodes } = config;
  return {
    ...addons,
    nvidiaRuntimeClass: addons.nvidiaRuntimeClass ?? Object.values(nodes).some((node) => getsNvidiaSetup(config, node)),
    automation: Object.keys(installedAutomation(automation)).length > 0,
    cilium: cluster.cni === 'cilium',
    gitops: gitops !== undefined,
    ...(bootstrap.length > 0 && { bootstrap: true }),
  };
}

/** The seed of a node's UUID and MACs. It has the cluster's name, so that two clusters on one Proxmox VE do not share any. */
function identityOf({ cluster }: Pick<StackConfig, 'cluster'>, name: string): string {
  return `${cluster.name}/${name}`;
}

function releaseOf(config: StackConfig, slot: Slot): Release {
  const release = config.releases[slot];
  if (!release) throw new Error(`release slot ${slot} is empty; validate() lets no such configuration pass`);
  return { talos: release.talos, kubernetes: release.kubernetes };
}

/**
 * The cluster's NIC, then one for each further network of the node in the order of their VLANs, then its trunk. The order
 * must be stable, because a NIC's position determines its name in the machine. Pulumi does not keep that of the stack file.
 */
export function planNics(
  config: Pick<StackConfig, 'cluster' | 'proxmox' | 'networks'>,
  name: string,
  node: NodeConfig,
): NicPlan[] {
  // Its network is that of its patches, which may have a bond, or else Talos asks DHCP on every NIC.
  if (node.metal && node.mac === undefined) return [];
  const identity = identityOf(config, name);
  const bits = config.cluster.subnet.split('/')[1] ?? '24';
  const ipv6 = ipv6Of(config, node);
  const cluster: NicPlan = {
    bridge: placeOf(config, node, 'bridge'),
    mac: node.mac ?? stableMac(`${identity}/cluster`),
    ...linkOf(config.cluster),
    address: `${node.address}/${bits}`,
    ...(ipv6 !== undefined && { ipv6: `${ipv6}/${config.cluster.ipv6?.subnet.split('/')[1]}` }),
  };
  const bridge = placeOf(config, node, 'trunkBridge') ?? cluster.bridge;
  const networks = Object.entries(config.networks).sort(
    ([one, left], [other, right]) => (left.vlan ?? UNTAGGED) - (right.vlan ?? UNTAGGED) || (one < other ? -1 : 1),
  );
  const others = networks.flatMap(([network, link]): NicPlan[] => {
    const address = node.networks[network];
    if (address === undefined) return [];
    const mac = node.macs[network] ?? stableMac(`${identity}/${network}`);
    return [{ bridge: link.bridge ?? bridge, mac, ...linkOf(link), address, network }];
  });
  if (!node.trunk) return [cluster, ...ordered(others, node)];
  const trunks = [...new Set(node.trunk.vlans)].sort((left, right) => left - right);
  // The second slash keeps the trunk's MAC unique, because no network's name begins with one.
  const mac = node.macs.trunk ?? stableMac(`${identity}//trunk`);
  return [cluster, ...ordered([...others, { bridge, mac, ...linkOf(node.trunk), trunks }], node)];
}

/** Those of `nicOrder` come first. */
function ordered(nics: NicPlan[], { nicOrder = [] }: NodeConfig): NicPlan[] {
  const place = ({ network = 'trunk' }: NicPlan): number => [...nicOrder, network].indexOf(network);
  return nics.toSorted((left, right) => place(left) - place(right));
}

/** Sorts after all VLANs. */
const UNTAGGED = 4096;

function linkOf({ vlan, mtu }: Partial<Record<'vlan' | 'mtu', number | undefined>>): Pick<NicPlan, 'vlan' | 'mtu'> {
  return { ...(vlan !== undefined && { vlan }), ...(mtu !== undefined && { mtu }) };
}

/** Templates of both slots, on each host that needs the variant, so that the previous release stays bootable. */
function planTemplates(config: StackConfig): TemplatePlan[] {
  const vms = Object.values(config.nodes).filter(({ metal }) => !metal);
  const needed = uniqBy(vms, ({ host, variant }) => `${host} ${variant}`);
  return (['a', 'b'] as const).flatMap((slot) => {
    if (!config.releases[slot]) return [];
    const release = releaseOf(config, slot);
    return needed
      .filter(({ variant }) => !whyNoDisk(config, { slot, variant }))
      .map(({ host, variant }) => planTemplate(config, slot, release, host, variant))
      .sort((left, right) => left.vmId - right.vmId);
  });
}

function planTemplate(config: StackConfig, slot: Slot, release: Release, host: string, variant: Variant): TemplatePlan {
  const key = templateKey(slot, host, variant);
  const name = templateName(release.talos, variant, host);
  const found = foundTemplate(config, key, slot, variant);
  const vmId = templateVmId(config, slot, host, variant);
  return { key, slot, host, variant, vmId, name, release, ...(found && { found }) };
}

/** VM name of a template that prox-ops creates. */
export function templateName(talos: string, variant: Variant, host: string): string {
  return `talos-${talos.replaceAll('.', '-')}-${variant}-${host}`;
}

function templateKey(slot: Slot, host: string, variant: Variant): string {
  return `${slot}-${host}-${variant}`;
}

/** Adopted templates keep their id. */
function templateVmId(config: StackConfig, slot: Slot, host: string, variant: Variant): number {
  const found = foundTemplate(config, templateKey(slot, host, variant), slot, variant);
  return found?.vmId ?? templateId(config.proxmox, slot, host, variant);
}

/** A UUID from a hash (version 8), which never changes. */
export function stableUuid(identity: string): string {
  const hex = createHash('sha256').update(`prox-ops uuid ${identity}`).digest('hex');
  const variantDigit = ((parseInt(hex.charAt(16), 16) & 0x3) | 0x8).toString(16);
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    `8${hex.slice(13, 16)}`,
    `${variantDigit}${hex.slice(17, 20)}`,
    hex.slice(20, 32),
  ].join('-');
}

/** A MAC from a hash, which never changes. In upper case, or the provider would report a difference each time. */
export function stableMac(identity: string): string {
  const hex = createHash('sha256').update(`prox-ops mac ${identity}`).digest('hex').toUpperCase();
  return `BC:24:11:${hex.slice(0, 2)}:${hex.slice(2, 4)}:${hex.slice(4, 6)}`;
}

/** The installer image of a release, for upgrades in place. */
export function installerImage(
  { talos }: Pick<StackConfig, 'talos'>,
  schematic: string,
  release: string,
  node?: Pick<NodePlan, 'metal' | 'variant'>,
): string {
  if (isOwnInstaller(schematic)) return schematic;
  const name = `${node?.metal?.platform ?? 'nocloud'}-installer${hasSecureBoot({ talos }, node?.variant) ? '-secureboot' : ''}`;
  return `${new URL(talos.imageFactory).host}/${name}/${schematic}:${release}`;
}

/** The description of a template. When it changes, the VM is replaced. */
export function describeImage(talos: string, schematic: string): string {
  return `Talos ${talos}, ${isOwnInstaller(schematic) ? 'installer' : 'schematic'} ${schematic}`;
}

/**
 * The description of a node's VM. It also has the settings that must not change on all machines at once: a new Kubernetes
 * release would restart every API server and kubelet, and a new boot configuration every machine.
 * @param boot digest of the boot configuration, if any.
 */
export function describeMachine(
  { talos, kubernetes }: Release,
  schematic: string,
  boot: string | undefined,
  secureBoot = false,
): string {
  const parts = [describeImage(talos, schematic), `Kubernetes ${kubernetes}`];
  return [
    ...parts,
    ...(boot === undefined ? [] : [`boot configuration ${boot}`]),
    ...(secureBoot ? [SECURE_BOOT] : []),
  ].join(', ');
}

const SECURE_BOOT = 'Secure Boot';

export function describesSecureBoot(description: unknown): boolean {
  return typeof description === 'string' && description.includes(`, ${SECURE_BOOT}`);
}

/** The parts of a description. A template has only the first two. */
export type DescriptionParts = Record<'talos' | 'schematic' | 'kubernetes' | 'boot', string | undefined>;

/** Reads what `describeMachine` and `describeImage` write. Any other value has no parts. */
export function readDescription(description: unknown): DescriptionParts {
  const form =
    /^Talos (v[^\s,]+), (?:schematic|installer) ([^\s,]+)?(?:, Kubernetes ([^\s,]+))?(?:, boot configuration ([^\s,]+))?/;
  const [, talos, schematic, kubernetes, boot] = form.exec(typeof description === 'string' ? description : '') ?? [];
  return { talos, schematic, kubernetes, boot };
}

/** The Talos release in a VM's description; undefined for VMs of others. */
export function releaseInDescription(description: string): string | undefined {
  return readDescription(description).talos;
}
