import { isIP } from 'node:net';
import { ciliumValues } from '../addOns/ciliumRelease';
import { grouped, Problem } from '../problem';
import { withoutDecrypted } from '../reading/sops';
import { textsIn, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { familyOf, hostOf, isSubnet, networksOverlap, parseNetwork, subnetCovers } from '../values/ip';
import { patchedMachines, type PatchedMachine } from './machine';

/** What Cilium's values must agree with. */
interface Facts {
  /** Another of the values, or the default of the chart. */
  valueOf: (path: string) => unknown;
  machine: PatchedMachine;
  /** Its configuration decides about the pod network and the API server. */
  controlPlane: PatchedMachine;
  /** Then the service address of the API works before Cilium runs. */
  hasKubeProxy: boolean;
}

interface Disagreement {
  /** Completes "Set it to". */
  wanted: string;
  /** What may happen. Absent: Cilium certainly does not work. */
  risk?: string;
}

type Row = (value: unknown, facts: Facts) => Disagreement | false;

const CHART_DEFAULTS: Mapping = {
  'ipam.mode': 'cluster-pool',
  'ipam.operator.clusterPoolIPv4PodCIDRList': ['10.0.0.0/8'],
  'ipam.operator.clusterPoolIPv6PodCIDRList': ['fd00::/104'],
  'ipv4.enabled': true,
  enableIPv4Masquerade: true,
  enableIPv6Masquerade: true,
};

const IPAM_MODES = 'kubernetes cluster-pool multi-pool crd delegated-plugin eni azure alibabacloud'.split(' ');
const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

/** Each value of the chart that must agree with Talos or with the patched machine. */
const ROWS: Record<string, Row> = {
  k8sServiceHost: apiHost,
  k8sServicePort: apiPort,
  'securityContext.capabilities.ciliumAgent': capabilities,
  'securityContext.capabilities.cleanCiliumState': capabilities,
  kubeProxyReplacement: (value, { hasKubeProxy }) =>
    !isOn(value) && !hasKubeProxy && { wanted: 'true', risk: 'Node ports may not work without kube-proxy' },
  'cgroup.hostRoot': (value) =>
    value !== '/sys/fs/cgroup' && { wanted: '/sys/fs/cgroup', risk: "Cilium may not find Talos' control groups" },
  'ipam.mode': (value) =>
    !IPAM_MODES.includes(String(value)) && { wanted: `one of ${IPAM_MODES.join(', ')}`, risk: 'Cilium may not start' },
  'ipv4.enabled': addressFamily(4),
  'ipv6.enabled': addressFamily(6),
  'ipam.operator.clusterPoolIPv4PodCIDRList': addressPool(4),
  'ipam.operator.clusterPoolIPv6PodCIDRList': addressPool(6),
  ipv4NativeRoutingCIDR: nativeRouting(4),
  ipv6NativeRoutingCIDR: nativeRouting(6),
};

/** The values of the first Cilium that disagree with a machine. */
export function* ciliumDisagreements(
  values: Mapping,
  machine: PatchedMachine,
  all: PatchedMachine[],
): Generator<Problem> {
  const written = (path: string): unknown => valueAt(values, path.split('.')) ?? undefined;
  const valueOf = (path: string): unknown => written(path) ?? CHART_DEFAULTS[path];
  const controlPlane = all.find(({ node }) => node.role === 'controlplane') ?? machine;
  const hasKubeProxy = !isOn(controlPlane.setting('cluster.proxy.disabled'));
  for (const [path, row] of Object.entries(ROWS)) {
    const disagreement = row(valueOf(path), { valueOf, machine, controlPlane, hasKubeProxy });
    if (!disagreement) continue;
    const { wanted, risk } = disagreement;
    const found = written(path) === undefined ? undefined : JSON.stringify(written(path));
    const cause = found === undefined ? `does not set ${path}` : `sets ${path} to ${found}`;
    const message = (): string =>
      `${risk ?? 'Cilium would not work'}, because ${machine.config.cilium?.values} ${cause}.`;
    yield new Problem(['cilium', 'values'], `${path}: ${wanted}`, found ?? 'none', message, {
      certain: risk === undefined ? 'in a new cluster' : 'never',
      remedy: `Set it to ${wanted}.`,
    });
  }
}

/** The values with which Cilium must not be installed. @param directory of the stack file. */
export function refusedCiliumValues(config: StackConfig, directory: string): Problem[] {
  const values = ciliumValues(config, directory);
  if (!values) return [];
  const problems = patchedMachines(config).flatMap((machine, _, all) => [...ciliumDisagreements(values, machine, all)]);
  return grouped(problems.filter(({ certain }) => certain !== 'never'));
}

export function faultyCiliumRelease({ config: { cilium } }: PatchedMachine): Problem[] {
  const [version] = /^1\.19\.\d+|(?<=cilium-)1\.19\.\d+(?=\.tgz$)/.exec(cilium?.version ?? cilium?.chart ?? '') ?? [];
  if (version === undefined) return [];
  const at = ['cilium', cilium?.version === undefined ? 'chart' : 'version'];
  const message = (): string =>
    `The nodes may lose their own network, because Cilium ${version} has that fault on Talos.`;
  return [
    new Problem(at, 'another release than Cilium 1.19', version, message, { remedy: 'Use Cilium 1.20 or newer.' }),
  ];
}

function isOn(value: unknown): boolean {
  return String(value) === 'true';
}

function usesServiceAddress({ valueOf, hasKubeProxy }: Facts): boolean {
  return hasKubeProxy && (valueOf('k8sServiceHost') ?? '') === '';
}

function apiHost(value: unknown, facts: Facts): Disagreement | false {
  if (usesServiceAddress(facts)) return false;
  if (typeof value !== 'string' || value === '')
    return { wanted: 'localhost (KubePrism), because the API has no service address without kube-proxy' };
  const { config } = facts.machine;
  const { vip, endpoint } = config.cluster;
  const controlPlanes = Object.values(config.nodes).filter(({ role }) => role === 'controlplane');
  const known = [...LOOPBACK, vip, endpoint && hostOf(endpoint), ...controlPlanes.map(({ address }) => address)];
  // Another address may be that of the owner's load balancer.
  const risk = 'Cilium may not reach the API';
  return isIP(value) !== 0 && !known.includes(value) && { wanted: 'localhost (KubePrism), with the port 7445', risk };
}

function apiPort(value: unknown, facts: Facts): Disagreement | false {
  if (usesServiceAddress(facts)) return false;
  if (value === undefined || value === '') return { wanted: '7445 (KubePrism)' };
  const { valueOf, machine, controlPlane } = facts;
  const { config, node, setting } = machine;
  const [host, port] = [String(valueOf('k8sServiceHost')), Number(value)];
  const ofApi = Number(controlPlane.setting('cluster.controlPlane.localAPIServerPort') ?? 6443);
  // KubePrism listens only on the loopback, and an API server only on a control plane.
  const ofApiServer = port !== ofApi && { wanted: `${ofApi}, the port of the API server` };
  if (host === config.cluster.vip || host === node.address) return ofApiServer;
  if (!LOOPBACK.includes(host) || (node.role === 'controlplane' && port === ofApi)) return false;
  const ofKubePrism = Number(setting('machine.features.kubePrism.port') ?? 7445);
  if (isOn(setting('machine.features.kubePrism.enabled')))
    return port !== ofKubePrism && { wanted: `${ofKubePrism} (KubePrism)` };
  return {
    wanted: `${ofApi}, with the address of the API in k8sServiceHost. Or remove the patch that turns machine.features.kubePrism off`,
  };
}

function capabilities(value: unknown): Disagreement | false {
  const wanted = 'a list without SYS_MODULE, because Talos lets no pod load kernel modules';
  return (!Array.isArray(value) || value.includes('SYS_MODULE')) && { wanted };
}

function podSubnets({ controlPlane }: Facts, family: 4 | 6): string[] {
  const all = textsIn(controlPlane.setting('cluster.network.podSubnets'));
  return all.filter((subnet) => isSubnet(subnet) && familyOf(subnet) === family);
}

function subnetsIn(value: unknown): string[] {
  return textsIn([value].flat())
    .flatMap((text) => text.split(' '))
    .filter(isSubnet);
}

/** If Kubernetes assigns the pod networks, Cilium waits until its node has one of each family that is enabled. */
function addressFamily(family: 4 | 6): Row {
  return (value, facts) => {
    if (podSubnets(facts, family).length > 0)
      return !isOn(value) && { wanted: 'true', risk: `Pods may get no IPv${family} address` };
    return (
      isOn(value) && facts.valueOf('ipam.mode') === 'kubernetes' && { wanted: 'false, as for the pods of this cluster' }
    );
  };
}

/** Talos recognizes the addresses of pods by the pod subnets, also in its firewall. */
function addressPool(family: 4 | 6): Row {
  return (value, facts) => {
    const subnets = podSubnets(facts, family);
    const isUsed = facts.valueOf('ipam.mode') === 'cluster-pool' && isOn(facts.valueOf(`ipv${family}.enabled`));
    const isInside = subnetsIn(value).every((pool) => subnets.some((subnet) => subnetCovers(subnet, pool)));
    if (!isUsed || isInside || subnets.length === 0) return false;
    const wanted = `[${withoutDecrypted(subnets.join(', '))}], or set ipam.mode to kubernetes`;
    return { wanted, risk: "Pods would get addresses outside the cluster's pod subnets" };
  };
}

/** The agent exits without this network. It masquerades traffic to pods outside of it, which network policies then drop. */
function nativeRouting(family: 4 | 6): Row {
  return (value, facts) => {
    const { valueOf } = facts;
    const masquerades = isOn(valueOf(`ipv${family}.enabled`)) && isOn(valueOf(`enableIPv${family}Masquerade`));
    const isSetElsewhere =
      isOn(valueOf('ipMasqAgent.enabled')) ||
      JSON.stringify([valueOf('extraConfig'), valueOf('extraArgs')]).includes('native-routing-cidr');
    if (valueOf('routingMode') !== 'native' || !masquerades || isSetElsewhere) return false;
    const byMode: Record<string, string[]> = {
      kubernetes: podSubnets(facts, family),
      'cluster-pool': subnetsIn(valueOf(`ipam.operator.clusterPoolIPv${family}PodCIDRList`)),
    };
    const pods = byMode[String(valueOf('ipam.mode'))] ?? [];
    const [routed] = subnetsIn(value);
    if (pods.every((subnet) => routed !== undefined && subnetCovers(routed, subnet))) return false;
    const wanted = `a network that includes the pods' ${withoutDecrypted(pods.join(' and '))}`;
    const hasSome =
      routed !== undefined && pods.some((one) => networksOverlap(parseNetwork(one), parseNetwork(routed)));
    return hasSome ? { wanted, risk: 'Network policies may drop traffic between some pods' } : { wanted };
  };
}
