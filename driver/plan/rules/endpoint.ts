import type { NodeChange } from '@prox-ops/operations/preflight/request';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { lostEndpoint } from '@prox-ops/operations/preflight/rules/cluster/endpoint';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { hostOf } from '../../../config/values/ip';
import { ipv6Of } from '../../../config/nodes/nodeAddresses';
import type { StackConfig } from '../../../config/schema';

const { warning } = findingsAbout('node');

type Change = Pick<NodeChange, 'name' | 'role' | 'address' | 'vm'> & Partial<Pick<NodeChange, 'action'>>;

/** Changes of the control plane whose own address is the endpoint of the Kubernetes API. */
export function endpointFindings(
  changes: Change[],
  { cluster, nodes }: Pick<StackConfig, 'cluster' | 'nodes'>,
): Finding[] {
  const { vip, endpoint } = cluster;
  const change = changes.find(({ name, role, action, vm: { address: vmAddress } }) => {
    if (action === 'add' || role !== 'controlplane' || vmAddress === undefined) return false;
    const ipv6 = ipv6Of({ cluster }, { ...nodes[name], address: vmAddress });
    return endpoint === undefined ? vip === undefined : [vmAddress, ipv6].includes(hostOf(endpoint));
  });
  if (!change) return [];
  const { name: node, address } = change;
  const vmAddress = change.vm.address ?? '';
  const about = { node, object: `endpoint ${vmAddress}` };
  // The other nodes get their new configuration only after the last replacement.
  if (address !== vmAddress) return [lostEndpoint(node, vmAddress, address)];
  // The only control plane has its own warning.
  if (Object.values(nodes).filter(({ role }) => role === 'controlplane').length === 1) return [];
  return [
    warning('endpoint-down', {
      ...about,
      message: `kubectl and other clients will get no answer while ${node} is away, because cluster.endpoint is its address.`,
      next: person('To avoid it, set cluster.vip instead of cluster.endpoint.'),
    }),
  ];
}
