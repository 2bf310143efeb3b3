import { isIPv6 } from 'node:net';
import { named } from '@prox-ops/operations/runtime/words';
import { hostAddressProblem, isInSlot, reservedAddresses, templateSlots } from '../config/nodes/conditions';
import { reservations, type Reservation } from '../config/rules/reserved';
import { networkContains, familyOf, parseNetwork, shortForm } from '../config/values/ip';
import { cidr, mac } from '../config/shapes/scalars';
import { isLeftAlone, stackFacts } from './support/facts';
import { resourcePolicy, stackPolicy } from './support/define';
import { configuredAddresses } from './support/machineConfig';
import {
  allVms,
  neighbours,
  nodeNameOf,
  nodeResources,
  nodeVms,
  sharedValues,
  type Owned,
  type Vm,
  type VmProps,
} from './support/nodes';
import { MACHINE_CONFIG, VM } from './support/types';
import type { Unknowns } from './support/unknowns';

export const vmIdFixed = resourcePolicy(
  'vm-id-fixed',
  'A VM id that Proxmox chooses changes with each replacement, and one in a template slot is overwritten.',
  [VM],
  ({ resource, settings, report }) => {
    const { vmId, template } = resource.props as VmProps;
    const name = nodeNameOf(resource);
    const { first = 100, last = 999_999_999 } = settings;
    const where = `Set nodes.${name}.vmId in the stack file.`;
    if (vmId === undefined || !Number.isInteger(vmId))
      report(
        `${name}: Proxmox would choose another VM id at each replacement, because vmId is ` +
          `${vmId ?? 'not set'} instead of a whole number. ${where}`,
      );
    else if (vmId < first || vmId > last)
      report(
        `${name}: The VM id ${vmId} is outside the range ${first} to ${last}, which the policy configuration ` +
          `allows. ${where}`,
      );
    // A template of an earlier state keeps its description and its id.
    else if (!isLeftAlone(resource, 'description')) slotProblem(name, vmId, template === true, report);
  },
);

/** Templates must have ids in the template slots, and nodes must not. */
function slotProblem(name: string, vmId: number, template: boolean, report: (message: string) => void): void {
  const proxmox = stackFacts()?.proxmox;
  if (!proxmox) return;
  const slots = templateSlots(proxmox);
  const inSlot = slots.some((slot) => isInSlot(slot, vmId));
  const ranges = slots.map(({ first, last }) => `${first}-${last}`).join(' and ');
  if (template && !inSlot)
    report(
      `${name}: This template could collide with a node, because its id ${vmId} is outside the template ` +
        `slots ${ranges}. Set proxmox.templateIds.`,
    );
  if (!template && inSlot)
    report(
      `${name}: This node could collide with a template, because its id ${vmId} is in the template slots ` +
        `${ranges}. Set nodes.${name}.vmId.`,
    );
}

export const vmIdsUnique = stackPolicy(
  'vm-ids-unique',
  'Two resources with one VM id overwrite and delete each other’s VM.',
  ({ stack, unknowns, report }) => {
    const idOf = ({ props, name }: Vm): Owned<number>[] => {
      const vmId = unknowns.attempt(() => props.vmId);
      return vmId === undefined ? [] : [[vmId, name]];
    };
    const [planned, ofUser] = [allVms(stack).flatMap(idOf), neighbours(stack, unknowns).flatMap(idOf)];
    reportReserved('VM id', ofUser, planned, (one, vmId) => 'first' in one && isInSlot(one, vmId), report);
    for (const [vmId, owners] of sharedValues(planned, ofUser))
      report(
        `${owners.join(', ')}: These VMs would overwrite each other, because they share the id ${vmId}. ` +
          'Set nodes.*.vmId.',
      );
  },
);

/** @param planned the values of the cluster's resources in this update. `sharedValues` finds those. */
function reportReserved<T extends string | number>(
  what: string,
  ofUser: Owned<T>[],
  planned: Owned<T>[],
  covers: (reservation: Reservation, value: T) => boolean,
  report: (message: string) => void,
): void {
  const facts = ofUser.length > 0 ? stackFacts() : undefined;
  const reserved = facts ? reservations(facts) : [];
  for (const [value, name] of ofUser.filter(([one]) => !planned.some(([other]) => other === one))) {
    const { owner } = reserved.find((one) => covers(one, value)) ?? {};
    if (owner !== undefined)
      report(
        `${name}: This VM cannot have the ${what} ${value}, which is reserved for ${owner}. Change it in your program.`,
      );
  }
}

export const macFixed = resourcePolicy(
  'mac-fixed',
  'Without a fixed MAC address, DHCP, firewalls and the machine config do not know a replaced node.',
  [VM],
  ({ resource, settings, unknowns, report }) => {
    const props = resource.props as VmProps;
    if (props.template === true) return;
    const name = nodeNameOf(resource);
    const { prefix = '' } = settings;
    unknowns.each((props.networkDevices ?? []).entries(), ([index, nic]) => {
      const { macAddress = 'none' } = nic;
      const at = `${name}: NIC ${index}:`;
      if (!mac.safeParse(macAddress).success)
        report(
          `${at} The node would not be recognized after a replacement, because its MAC address (${macAddress}) ` +
            `is no fixed unicast address in upper case. Set nodes.${name}.mac.`,
        );
      else if (!macAddress.startsWith(prefix))
        report(
          `${at} The MAC address ${macAddress} does not begin with ${prefix}, which the policy configuration ` +
            `demands. Set nodes.${name}.mac.`,
        );
    });
  },
);

export const macsUnique = stackPolicy(
  'macs-unique',
  'Two NICs with one MAC address disconnect each other.',
  ({ stack, unknowns, report }) => {
    const macsOf = ({ props, name }: Vm): Owned<string>[] => {
      const devices = unknowns.attempt(() => props.networkDevices) ?? [];
      return Array.from({ length: devices.length }, (_, index) =>
        unknowns.attempt(() => devices[index]?.macAddress?.toUpperCase()),
      ).flatMap((address) => (address === undefined ? [] : [[address, name] as const]));
    };
    const ofUser = neighbours(stack, unknowns).flatMap(macsOf);
    for (const [address, owners] of sharedValues(nodeVms(stack).flatMap(macsOf), ofUser))
      report(
        `${owners.join(', ')}: These NICs would disconnect each other, because they share the MAC address ` +
          `${address}. Set nodes.*.mac, or nodes.*.macs for further NICs.`,
      );
  },
);

export const addressFixed = resourcePolicy(
  'address-fixed',
  'A node without a fixed address cannot be reached after its replacement.',
  [VM],
  ({ resource, report }) => {
    const name = nodeNameOf(resource);
    const props = resource.props as VmProps;
    if (props.template === true || isLeftAlone(resource, 'initialization')) return;
    const address = firstAddress(props);
    // The stack file has the MAC address for which the DHCP server reserves the node's address.
    if (address === 'dhcp' && stackFacts()?.cluster.dhcp === true) return;
    const problem = cidr.safeParse(address).success
      ? nodeAddressProblem(address?.split('/')[0] ?? '')
      : `its address (${address ?? 'none'}) is no fixed address in CIDR notation`;
    if (problem === undefined) return;
    report(`${name}: The node would be unreachable, because ${problem}. Set nodes.${name}.address in the stack file.`);
  },
);

function firstAddress({ initialization }: VmProps): string | undefined {
  const { ipv4, ipv6 } = initialization?.ipConfigs?.[0] ?? {};
  return (ipv4 ?? ipv6)?.address;
}

/** Of all NICs and both families. One that is not known yet does not hide the others. */
function allAddresses({ props, name }: Vm, unknowns: Unknowns): Owned<string>[] {
  const configs = unknowns.attempt(() => props.initialization?.ipConfigs) ?? [];
  return Array.from({ length: configs.length }, (_, index) =>
    (['ipv4', 'ipv6'] as const).flatMap(
      (family) => unknowns.attempt(() => configs[index]?.[family]?.address?.split('/')[0]) ?? [],
    ),
  )
    .flat()
    .map((address) => [isIPv6(address) ? shortForm(address) : address, name]);
}

function nodeAddressProblem(address: string): string | undefined {
  const facts = stackFacts();
  if (!facts) return undefined;
  const owner = reservedAddresses(facts).find(({ value }) => value === address)?.owner;
  if (owner !== undefined) return `${address} is already used by ${owner}`;
  const problem = hostAddressProblem(address, facts.cluster.subnet);
  return problem && `no host in ${facts.cluster.subnet} can have ${problem.found}`;
}

/** Only the machine configuration has the addresses of further NICs. */
export const addressesInNetworks = resourcePolicy(
  'addresses-in-networks',
  'An address outside the networks of the stack file is unreachable, or belongs to another machine.',
  [MACHINE_CONFIG],
  ({ resource, report }) => {
    const facts = stackFacts();
    const name = nodeNameOf(resource);
    // The further networks of a node without a VM are only in its patches.
    if (!facts || facts.nodes[name]?.metal || isLeftAlone(resource, 'machineConfigurationInput')) return;
    const subnets = [facts.cluster.subnet, ...Object.values(facts.networks).map(({ subnet }) => subnet)];
    const ofSameFamily = (address: string): boolean => familyOf(address) === familyOf(facts.cluster.subnet);
    // A loopback address is routed to its node, and is on no network.
    for (const address of configuredAddresses(resource.props, { loopbacks: false }).filter(ofSameFamily))
      if (!subnets.some((subnet) => networkContains(parseNetwork(subnet), address)))
        report(
          `${name}: The address ${address} would be unreachable, because it is in none of the networks ` +
            `${named(subnets, Infinity)}. Set nodes.${name}.networks, or declare the network in ` +
            'prox-ops:networks.',
        );
  },
);

export const addressesUnique = stackPolicy(
  'addresses-unique',
  'Two machines with one address receive each other’s traffic.',
  ({ stack, unknowns, report }) => {
    const addressOf = ({ props, name }: Vm): Owned<string>[] => {
      const address = unknowns.attempt(() => firstAddress(props));
      return address === undefined || address === 'dhcp' ? [] : [[address.split('/')[0] ?? '', name]];
    };
    const pairs = nodeVms(stack).flatMap(addressOf);
    // Nodes may share an address on their loopbacks, as for Talos' DNS or anycast. It only must not be that of a NIC.
    const onLoopbacks: Owned<string>[] = [];
    unknowns.each(nodeResources(stack), (node) => {
      const own = pairs.filter(([, name]) => name === node.name).map(([address]) => address);
      const { props = {} } = node.resources.find(({ type }) => type === MACHINE_CONFIG) ?? {};
      // The VM and its machine configuration both have the first NIC's address.
      const ofNics = configuredAddresses(props, { loopbacks: false });
      for (const address of configuredAddresses(props).filter((one) => !own.includes(one)))
        (ofNics.includes(address) ? pairs : onLoopbacks).push([address, node.name]);
    });
    const ofUser = neighbours(stack, unknowns).flatMap((vm) => allAddresses(vm, unknowns));
    reportReserved('address', ofUser, pairs, (one, address) => 'address' in one && one.address === address, report);
    for (const [address, owners] of sharedValues(pairs, [...ofUser, ...onLoopbacks]))
      report(
        `${owners.join(', ')}: These machines would receive each other's traffic, because they share the ` +
          `address ${address}. Set nodes.*.address, or nodes.*.networks for further NICs.`,
      );
  },
);
