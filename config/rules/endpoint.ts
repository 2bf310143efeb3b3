import { hostOf } from '../values/ip';
import { firstNicAddresses } from '../nodes/nodeAddresses';
import { Problem } from '../problem';
import { nodesOf, rule, type Rule } from './rule';

/** The address of the Kubernetes API. */
export const ENDPOINT_RULES: Rule[] = [
  // The first of several would be another one after a change of the nodes, and service account tokens name the endpoint.
  rule(['cluster', 'nodes'], ({ cluster, nodes }) => {
    const count = Object.values(nodes).filter(({ role }) => role === 'controlplane').length;
    if (count < 2 || cluster.vip !== undefined || cluster.endpoint !== undefined) return [];
    const expected = `a virtual address or cluster.endpoint, because there are ${count} control planes`;
    return [
      new Problem(
        ['cluster', 'vip'],
        expected,
        'neither',
        `The ${count} control planes have no common address for the Kubernetes API. Set cluster.vip to a ` +
          'free address, or cluster.endpoint to a load balancer.',
      ),
    ];
  }),

  rule(['cluster', 'nodes'], (config) => {
    const { endpoint, vip } = config.cluster;
    if (endpoint === undefined) return [];
    const refuse = (expected: string, found: string, sentence?: string): Problem[] => [
      new Problem(['cluster', 'endpoint'], expected, found, sentence),
    ];
    const host = hostOf(endpoint);
    const [name, node] = nodesOf(config).find(([, one]) => firstNicAddresses(config, one).includes(host)) ?? [];
    if (node?.role === 'worker')
      return refuse(
        'an address of control planes',
        `that of the worker ${name}`,
        `No API server listens at this address, because it belongs to the worker ${name}. ` +
          'Use the VIP or a control plane.',
      );
    const isDirect = node !== undefined || host === vip;
    return isDirect && new URL(endpoint).port !== '6443' ? refuse('port 6443, where API servers listen', endpoint) : [];
  }),
];
