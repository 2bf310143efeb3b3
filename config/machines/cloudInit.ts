import { isEmpty } from '@prox-ops/operations/runtime/values';
import type { NodePlan } from '../plan';
import type { StackConfig } from '../schema';
import { familyOf } from '../values/ip';
import { hasOwnNetwork, isFromCloudInit, patchedAddresses } from './nics';

interface IpConfig {
  address: string;
  gateway?: string;
}

interface CloudInit {
  ipConfigs: { ipv4?: IpConfig; ipv6?: IpConfig }[];
  dns?: { servers: string[] };
}

/** What cloud-init gives a new VM, as arguments of the provider. The machine configuration wins over it. */
export function cloudInitOf(config: StackConfig, node: NodePlan): CloudInit {
  const { dhcp, gateway } = config.cluster;
  const fixed = { address: node.nics[0]?.address ?? node.address, gateway };
  const first = familyOf(node.address) === 4 ? { ipv4: dhcp ? { address: 'dhcp' } : fixed } : { ipv6: fixed };
  const servers = config.nodes[node.name]?.cloudInit?.nameservers;
  // The position in the list is the number of the NIC.
  const further = node.nics.slice(1).map(({ address = '' }, index) => {
    if (!isFromCloudInit(config, node, index + 1)) return {};
    return familyOf(address) === 4 ? { ipv4: { address } } : { ipv6: { address } };
  });
  const last = further.findLastIndex((one) => !isEmpty(one));
  return {
    ipConfigs: [{ ...first, ...unpatchedIpv6(config, node) }, ...further.slice(0, last + 1)],
    ...(servers && { dns: { servers } }),
  };
}

/** The second address of a dual-stack node, if its machine configuration lacks it. */
function unpatchedIpv6(config: StackConfig, node: NodePlan): { ipv6?: IpConfig } {
  const [address, gateway] = [node.nics[0]?.ipv6, config.cluster.ipv6?.gateway];
  if (address === undefined || !hasOwnNetwork(config.cluster, node)) return {};
  if (patchedAddresses(config, node).some((one) => address.startsWith(`${one.address}/`))) return {};
  return { ipv6: { address, ...(gateway !== undefined && { gateway }) } };
}
