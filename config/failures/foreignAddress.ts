import { linkAddressesIn } from '../machines/nics';
import { Problem } from '../problem';
import { mapping, textsIn } from '../reading/values';
import { isInSubnets, isSubnet } from '../values/ip';
import type { PatchedMachine } from './machine';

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
