import { hasOwnNetwork, patchedAddresses, linkAddressesIn } from '../machines/nics';
import { addressNumber, familyOf, isInSubnets, isSubnet } from '../values/ip';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';
import { mapping, textsIn } from '../reading/values';

/** prox-ops knows only the first NIC, but the patches put the node's address on a link above it. */
export function addressAboveNic({ config, node }: PatchedMachine): Problem[] {
  if (!hasOwnNetwork(config.cluster, node)) return [];
  const patched = patchedAddresses(config, node);
  const on = patched.find(({ address }) => address === node.address)?.on;
  if (on === undefined) return [];
  const { vip } = config.cluster;
  const lacksVip = node.role === 'controlplane' && vip !== undefined && !patched.some(({ address }) => address === vip);
  const ofVip = new Problem(
    ['cluster', 'vip'],
    `a patch that gives it to the ${on}`,
    'none',
    (nodes) => `${nodes} could not take over the VIP, because no patch gives it to the ${on}.`,
    { certain: 'always', remedy: `Add \${cluster.vip} as the VIP of that link to talos.patches.controlplane.` },
  );
  return lacksVip ? [ofVip, ofNewVm(on)] : [ofNewVm(on)];
}

function ofNewVm(on: string): Problem {
  const about: [string[], string, string] = [
    ['cluster', 'configureNics'],
    'the address on the first NIC',
    `it on a ${on}`,
  ];
  if (on === 'VLAN')
    return new Problem(
      ...about,
      (nodes) =>
        `A new VM for ${nodes} could not be configured, because it waits at its address without the VLAN tag that the patches set.`,
      {
        certain: 'on a new disk',
        remedy:
          'Upgrade in place, with rollout.strategy: in-place. For a new VM, set cluster.vlan, and remove the VLAN from the patches.',
      },
    );
  return new Problem(
    ...about,
    (nodes) =>
      `A new VM for ${nodes} may lose its network, because cloud-init gives its address to the first NIC, and the patches also give it to a ${on}.`,
    { certain: 'possibly on a new disk', remedy: 'Try it with one worker first. An upgrade in place is not affected.' },
  );
}

/** Without a subnet, Talos gives the kubelet and etcd the lowest address of the machine. */
export function lowerAddress({ config, node, setting }: PatchedMachine): Problem[] {
  if (config.talos.presets !== false || setting('machine.kubelet.nodeIP.validSubnets') !== undefined) return [];
  const further = node.nics.slice(1).flatMap(({ address }) => address?.split('/')[0] ?? []);
  const isLower = (one: string): boolean =>
    familyOf(one) === familyOf(node.address) && addressNumber(one) < addressNumber(node.address);
  if (!further.some(isLower)) return [];
  const message = (nodes: string): string =>
    `The kubelet and etcd of ${nodes} may move to a further network, because it has a lower address and nothing names their subnet.`;
  const remedy = 'Remove talos.presets before you add that network.';
  return [new Problem(['talos', 'presets'], 'a subnet for the kubelet', 'none', message, { remedy })];
}

/** The machine chooses its own address from these subnets. */
const SUBNETS = ['machine.kubelet.nodeIP.validSubnets', 'cluster.etcd.advertisedSubnets', 'cluster.etcd.listenSubnets'];

const COMPONENTS = [
  'machine.kubelet',
  ...['etcd', 'apiServer', 'controllerManager', 'scheduler'].map((one) => `cluster.${one}`),
];
/** The flags with which a component listens on an address, or announces it as its own. */
const OWN_ADDRESS_FLAG = /^(node-ip|address|(\w+-)?(bind|advertise)-address|(listen|(initial-)?advertise)-\w+-urls)$/;

/** A patch that was written for one node, and that a new node gets from its role. */
export function* foreignAddresses(machine: PatchedMachine, all: PatchedMachine[]): Generator<Problem> {
  const claims = claimsOf(machine);
  for (const { node: other } of all.filter((one) => one !== machine)) {
    // Only these identify a node: each may have the same further address on its loopback.
    const addresses = [other.address, ...other.nics.flatMap(({ address }) => address?.replace(/\/.*/, '') ?? [])];
    for (const [setting, has] of claims) {
      const address = addresses.find(has);
      if (address === undefined) continue;
      const message = (nodes: string): string =>
        `${nodes} would take ${address}, the address of ${other.name}, as its own, because a patch has it in ${setting}.`;
      const remedy = `Write \${node.address} in its place, or move that patch to nodes.${other.name}.patches.`;
      const at = machine.placeOf(address, setting.includes('.') ? setting : undefined);
      yield new Problem(at, `the node's own address in ${setting}`, address, message, {
        certain: 'unless it has booted',
        remedy,
      });
    }
  }
}

type Claim = [setting: string, has: (address: string) => boolean];

function claimsOf(machine: PatchedMachine): Claim[] {
  const { node, documents, setting } = machine;
  const isRead = (path: string): boolean => node.role === 'controlplane' || path.startsWith('machine.');
  const ofSubnets = SUBNETS.filter(isRead).flatMap((path): Claim[] => {
    const subnets = textsIn(setting(path)).filter(isSubnet);
    const has = (address: string): boolean => isInSubnets(subnets, address);
    return subnets.length === 0 || machine.addresses.some(has) ? [] : [[path, has]];
  });
  const ofFlags = COMPONENTS.filter(isRead).flatMap((section) =>
    Object.entries(mapping(setting(`${section}.extraArgs`)))
      .filter(([flag]) => OWN_ADDRESS_FLAG.test(flag))
      .map(([flag, value]): Claim => {
        const words = JSON.stringify(value).split(/[^\w.:]|(?<=\.\d+):/);
        return [`${section}.extraArgs.${flag}`, (address) => words.includes(address)];
      }),
  );
  const ofLinks = linkAddressesIn(documents).map(({ address }) => address);
  return [...ofSubnets, ...ofFlags, ['the addresses of a link', (address) => ofLinks.includes(address)]];
}
