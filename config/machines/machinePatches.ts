import { formOf } from '@prox-ops/operations/talosForm/olderForm';
import { contractOf, hasDocumentForm, hasHostnameDocument } from '../releases/contract';
import { hostOf } from '../values/ip';
import { patchText } from '../reading/patchText';
import { patchInOlderForm } from '../reading/translated';
import { mapping, valueAt, type Mapping } from '../reading/values';
import type { NodePlan } from '../plan';
import type { StackConfig } from '../schema';
import { patchesOf } from '../nodes/bootConfiguration';
import { taintsOf } from '../values/taints';
import { getsNvidiaSetup } from '../nodes/variants';
import { installDisk } from '../nodes/vmArguments';
import { documentLayers } from './documentForm';
import { nicEntries } from './nics';
import { olderLayers, type Layer } from './olderLayers';
import { intoOwnDocuments } from './ownDocuments';
import { installerOnPlatform } from './platform';
import { withNodeValues } from './variables';

/**
 * Patches of a machine configuration. Later ones win: cluster, role, variant, node, each followed by those of the stack
 * file. Installer image and hostname come last, so that a patch can only add a domain to the hostname. So
 * does the kubelet's image, while the node has to keep it.
 */
function writtenPatches(config: StackConfig, node: NodePlan, installer: string): Mapping[] {
  const own = config.talos.patches;
  const image = installerOnPlatform(config, node.name, installer);
  const patches = [
    clusterPatch(config, node),
    ...own.cluster,
    rolePatch(config, node),
    ...own[node.role],
    variantPatch(config, node),
    ...(own[node.variant] ?? []),
    nodePatch(config, node),
    ...node.patches,
    { machine: { install: { disk: node.metal?.installDisk ?? installDisk(node.vm), image } } },
    kubeletPatch(node),
    hostnamePatch(config, node),
  ];
  // Talos parses an empty patch as a JSON patch and refuses it.
  return patches.filter((patch) => Object.keys(patch).length > 0) as Mapping[];
}

/** What the patches of a node mean, in the older form under every contract. So a rule knows a setting in one place. */
export function tracedLayers(config: StackConfig, node: NodePlan, installer: string): Layer[] {
  const patches = writtenPatches(config, node, installer);
  // A document that reaches the node as it is keeps its settings, whatever a later patch deletes from the main one.
  const isKept = (patch: Mapping): boolean =>
    hasDocumentForm(contractOf(config, node.release)) && formOf(patch)?.isOwn?.(patch) === true;
  const ordered = [...patches.filter((patch) => !isKept(patch)), ...patches.filter(isKept)];
  const layers = olderLayers(ordered, node.role).map(({ patch, written }) => ({
    patch: withNodeValues(config.cluster, node, patch),
    written,
  }));
  return withOwnDocuments(layers);
}

/** The patches that render a node's machine configuration, in the form of its contract. */
export function renderedLayers(config: StackConfig, node: NodePlan, installer: string): Layer[] {
  const contract = contractOf(config, node.release);
  if (!hasDocumentForm(contract)) return tracedLayers(config, node, installer);
  const layers = writtenPatches(config, node, installer).map((written) => ({
    patch: withNodeValues(config.cluster, node, written),
    written,
  }));
  return withOwnDocuments(documentLayers(layers, contract, node));
}

function withOwnDocuments(layers: Layer[]): Layer[] {
  const moves = intoOwnDocuments(layers.map(({ patch }) => patch)).map(mapping);
  return [...layers, ...moves.map((patch) => ({ patch, written: patch }))];
}

export function patchLayers(config: StackConfig, node: NodePlan, installer: string): object[] {
  return renderedLayers(config, node, installer).map(({ patch }) => patch);
}

/** The patches as YAML, each translated separately. For digests: only `patchLayers` renders what Talos means. */
export function machinePatches(config: StackConfig, node: NodePlan, installer: string): string[] {
  const patches = writtenPatches(config, node, installer)
    .flatMap(patchInOlderForm)
    .map((patch) => withNodeValues(config.cluster, node, patch));
  return [...patches, ...intoOwnDocuments(patches)].map(patchText);
}

function clusterPatch(config: StackConfig, { role, release }: NodePlan): object {
  const { cluster, talos } = config;
  const {
    presets = true,
    kubelet: { extraArgs },
  } = talos;
  const { nameservers, timeServers } = cluster;
  const mirrors = Object.entries(talos.registryMirrors).map(([registry, endpoints]) => [registry, { endpoints }]);
  // Only control planes read the CNI and kube-proxy.
  const hasCni = presets || role === 'controlplane';
  const disabled = cluster.cni !== 'flannel';
  // Nodes of an older contract have the default, too.
  const namesProxy = disabled ? hasCni : presets && !hasDocumentForm(contractOf(config, release));
  return {
    machine: withoutEmpty({
      network: { ...(nameservers.length > 0 && { nameservers }), ...(presets && { disableSearchDomain: true }) },
      time: timeServers.length > 0 ? { servers: timeServers } : {},
      kubelet: {
        // Without it, the kubelet could choose an address on a VLAN.
        ...(presets && { nodeIP: { validSubnets: inOrder(cluster, [cluster.subnet], cluster.ipv6?.subnet) } }),
        ...(Object.keys(extraArgs).length > 0 && { extraArgs }),
      },
      ...(mirrors.length > 0 && { registries: { mirrors: Object.fromEntries(mirrors) as object } }),
      features: { kubePrism: { enabled: true, port: 7445 } },
    }),
    cluster: {
      network: {
        // Talos can install only flannel.
        ...(hasCni && { cni: { name: cluster.cni === 'flannel' ? 'flannel' : 'none' } }),
        podSubnets: inOrder(cluster, cluster.podSubnets, cluster.ipv6?.podSubnet),
        serviceSubnets: inOrder(cluster, cluster.serviceSubnets, cluster.ipv6?.serviceSubnet),
      },
      ...(namesProxy && { proxy: { disabled } }),
    },
  };
}

function withoutEmpty(sections: Record<string, object>): object {
  return Object.fromEntries(Object.entries(sections).filter(([, section]) => Object.keys(section).length > 0));
}

/**
 * The first subnet decides the family of a Service and the kubelet's first address. The API server advertises that address,
 * and does not start unless the first service subnet has its family.
 */
function inOrder({ ipv6 }: StackConfig['cluster'], subnets: string[], ofIpv6: string | undefined): string[] {
  if (ofIpv6 === undefined) return subnets;
  return ipv6?.first === true ? [ofIpv6, ...subnets] : [...subnets, ofIpv6];
}

function rolePatch(config: StackConfig, node: NodePlan): object {
  if (node.role === 'worker') return {};
  if (config.talos.presets === false)
    return runsPodsOnControlPlanes(config) ? { cluster: { allowSchedulingOnControlPlanes: true } } : {};
  const { subnet, ipv6 } = config.cluster;
  return {
    cluster: {
      allowSchedulingOnControlPlanes: runsPodsOnControlPlanes(config),
      apiServer: { certSANs: apiNames(config) },
      etcd: { advertisedSubnets: ipv6?.first === true ? [ipv6.subnet, subnet] : [subnet] },
    },
  };
}

/** Talos adds the addresses of the control plane itself. */
function apiNames({ cluster: { vip, endpoint } }: StackConfig): string[] {
  return [...new Set([vip, endpoint && hostOf(endpoint)])].filter((name) => name !== undefined);
}

export function runsPodsOnControlPlanes({ cluster, nodes }: StackConfig): boolean {
  return cluster.allowSchedulingOnControlPlanes ?? Object.values(nodes).every(({ role }) => role === 'controlplane');
}

/** All kernel modules are in one patch, because Talos appends the lists of several patches. */
function variantPatch(config: StackConfig, node: NodePlan): object {
  const drbd = [{ name: 'drbd', parameters: ['usermode_helper=disabled'] }, { name: 'drbd_transport_tcp' }];
  const nvidia = ['nvidia', 'nvidia_uvm', 'nvidia_drm', 'nvidia_modeset'].map((name) => ({ name }));
  const others = config.talos.kernelModules.map(({ name, parameters }) => ({
    name,
    ...(parameters.length > 0 && { parameters }),
  }));
  const modules = [...(node.satellite ? drbd : []), ...(getsNvidiaSetup(config, node) ? nvidia : []), ...others];
  return modules.length === 0 ? {} : { machine: { kernel: { modules } } };
}

function nodePatch(config: StackConfig, node: NodePlan): object {
  const interfaces = nicEntries(config, node);
  return {
    machine: {
      ...(interfaces.length > 0 && { network: { interfaces } }),
      ...(Object.keys(node.labels).length > 0 ? { nodeLabels: node.labels } : {}),
      ...(Object.keys(node.taints).length > 0 ? taintSettings(config, node) : {}),
    },
  };
}

/**
 * Kubernetes refuses `nodeTaints` of a worker, and the labels with them. Its kubelet registers with the taints, and the
 * lifecycle resource NodeReady sets later changes.
 */
function taintSettings({ talos: { patches } }: StackConfig, node: NodePlan): object {
  if (node.role === 'controlplane') return { nodeTaints: node.taints };
  const own = JSON.stringify([patches.cluster, patches.worker, patches[node.variant], node.patches]);
  // Talos appends the lists of several patches, and a node with the same taint twice cannot register.
  if (own.includes('"registerWithTaints"')) return {};
  return { kubelet: { extraConfig: { registerWithTaints: taintsOf(node.taints) } } };
}

/** Keeps the kubelet at its current version until all API servers are upgraded. */
function kubeletPatch({ kubelet }: NodePlan): object {
  return kubelet === undefined ? {} : { machine: { kubelet: { image: `ghcr.io/siderolabs/kubelet:${kubelet}` } } };
}

function hostnamePatch(config: StackConfig, node: NodePlan): object {
  const hostname = hostnameWithDomain(config, node) ?? node.name;
  if (!hasHostnameDocument(contractOf(config, node.release))) return { machine: { network: { hostname } } };
  return { apiVersion: 'v1alpha1', kind: 'HostnameConfig', hostname, auto: 'off' };
}

/** Talos registers a node without the domain, so this hostname keeps its name. */
function hostnameWithDomain(config: StackConfig, node: NodePlan): string | undefined {
  return patchesOf(config, node)
    .map((patch) =>
      valueAt(patch, patch['kind'] === 'HostnameConfig' ? ['hostname'] : ['machine', 'network', 'hostname']),
    )
    .findLast((one): one is string => typeof one === 'string' && one.startsWith('${node.name}.'));
}
