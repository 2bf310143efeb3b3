import { BlockList, isIPv6 } from 'node:net';
import type { MachineConfiguration } from './configuration.js';

/* The addresses that a machine reports. The lab listens only on the address that the VM has from cloud-init. */

/** The kubelet has one address of each family, in the order of its subnets, or else of the service subnets. */
export function kubeletAddresses(configuration: MachineConfiguration | undefined, address: string): string[] {
  const { machine, cluster } = configuration?.v1alpha1 ?? {};
  const ofServices = cluster?.network?.serviceSubnets?.map((subnet) => (subnet.includes(':') ? '::/0' : '0.0.0.0/0'));
  const own = within(machine?.kubelet?.nodeIP?.validSubnets ?? ofServices, configuration, address);
  const ipv6 = own.find((one) => isIPv6(one));
  if (ipv6 === undefined) return [address];
  return own[0] === ipv6 ? [ipv6, address] : [address, ipv6];
}

/** etcd advertises every address in its subnets. */
export function etcdAddresses(configuration: MachineConfiguration, address: string): string[] {
  const own = within(configuration.v1alpha1.cluster?.etcd?.advertisedSubnets, configuration, address);
  return own.length > 0 ? own : [address];
}

/** In the order of the subnets. One with ! removes what those before it have added. */
function within(subnets: string[] = [], configuration: MachineConfiguration | undefined, address: string): string[] {
  const all = [address, ...(configuration?.linkAddresses ?? [])];
  const found = subnets.reduce<string[]>(
    (kept, subnet) =>
      subnet.startsWith('!')
        ? kept.filter((one) => !isIn(subnet.slice(1), one))
        : [...kept, ...all.filter((one) => isIn(subnet, one))],
    [],
  );
  return [...new Set(found)];
}

function isIn(subnet: string, address: string): boolean {
  const [network = '', prefix] = subnet.split('/');
  const family = isIPv6(network) ? 'ipv6' : 'ipv4';
  if (isIPv6(network) !== isIPv6(address)) return false;
  const list = new BlockList();
  if (prefix === undefined) list.addAddress(network, family);
  else list.addSubnet(network, Number(prefix), family);
  return list.check(address, family);
}
