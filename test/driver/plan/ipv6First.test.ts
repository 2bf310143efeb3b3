import assert from 'node:assert/strict';
import { apiServersOf } from '@prox-ops/operations/clients/apiServers';
import { talosAddress, type Node } from '@prox-ops/operations/clients/kubernetesObjects';
import type { EtcdView } from '@prox-ops/operations/cluster/etcdView';
import { riskyChanges, takesEffect } from '@prox-ops/operations/methods/settings/differences';
import { memberFindings } from '@prox-ops/operations/preflight/rules/etcd/etcd';
import { validate } from '../../../config/validate';
import { endpointFindings } from '../../../driver/plan/rules/endpoint';
import { twoHosts, type Edits } from '../../support/two-hosts';

const [V4, V6] = ['10.43.0.0/16', 'fd00:43::/112'];
const IPV6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: V6 };

const dualStack = (edits: Edits = {}) => validate(twoHosts({ 'cluster.ipv6': IPV6, ...edits }));

function configuration(serviceSubnets: string[], ipv6 = 'fd00:1::11'): string {
  const nic = { addresses: ['10.0.0.1/24', `${ipv6}/64`], routes: [{ gateway: '10.0.0.254' }] };
  const network = { interfaces: [{ interface: 'eth1' }, nic] };
  return `machine: ${JSON.stringify({ network })}\ncluster: ${JSON.stringify({ network: { serviceSubnets } })}`;
}

const NODE = {
  metadata: { name: 'ctrl-1' },
  status: { addresses: ['fd00:1::11', '10.0.0.1'].map((address) => ({ type: 'InternalIP', address })) },
} as Node;

describe('a cluster with IPv6 first', () => {
  it('reboots a node for another IPv6 address, which IPv4 first does not need', () => {
    const reboots = (order: string[]): boolean =>
      riskyChanges(configuration(order), configuration(order, 'fd00:1::1')).some(takesEffect('next boot'));
    assert.deepEqual([reboots([V6, V4]), reboots([V4, V6])], [true, false]);
    assert.deepEqual(riskyChanges(configuration([V6, V4]), configuration([V6, V4])), []);
  });

  it('reaches Talos at the IPv4 address of a node', () => {
    assert.equal(talosAddress(NODE), '10.0.0.1');
  });

  it('finds the IPv6 VIP on a node, and does not take the node’s own address for it', async () => {
    const talos = {
      linkAddresses: () =>
        Promise.resolve(['fd00:1::11/64', 'fd00:1::9/128'].map((address) => ({ address, link: 'eth0' }))),
    };
    const holds = (host: string): Promise<boolean> => {
      const kubeconfig = JSON.stringify({
        'current-context': 'a',
        contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
        clusters: [{ name: 'a', cluster: { server: `https://[${host}]:6443` } }],
        users: [{ name: 'a', user: {} }],
      });
      const client = { readiness: () => Promise.resolve({}) };
      return apiServersOf(client, talos, () => Promise.resolve(kubeconfig)).holdsVip('10.0.0.1');
    };
    assert.deepEqual([await holds('fd00:1::9'), await holds('fd00:1::11')], [true, false]);
  });

  it('does not remove the control plane whose derived IPv6 address is the endpoint', () => {
    const config = dualStack({ 'cluster.endpoint': 'https://[fd00:1::10:0:0:3]:6443' });
    const [finding] = endpointFindings([{ name: 'ctrl-3', role: 'controlplane', vm: { address: '10.0.0.3' } }], config);
    assert.deepEqual([finding?.severity, finding?.code], ['blocker', 'endpoint-lost']);
  });

  it('expects no answer from a control plane of a drained host whose etcd advertises a loopback address', () => {
    const members = [{ id: 'a1', hostname: 'ctrl-1', peerUrls: ['https://[fd00:fe::11]:2380'], learner: false }];
    const view: EtcdView = { members, live: new Map(), troubles: ['10.0.0.1: connection refused'] };
    const changes = [{ name: 'work-1', role: 'worker', action: 'replace' } as const];
    const known = { nodes: [NODE], causes: [] };
    assert.deepEqual(memberFindings(view, ['10.0.0.1'], changes, { away: ['ctrl-1'], ...known }), []);
    assert.equal(memberFindings(view, ['10.0.0.1'], changes, { away: [], ...known }).length, 2);
  });
});
