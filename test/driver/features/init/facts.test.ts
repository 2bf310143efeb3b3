import assert from 'node:assert/strict';
import { findNetwork, nameserversFor, type Interface } from '../../../../driver/features/init/facts';

describe('the network of a new cluster', () => {
  const bridge: Interface = { iface: 'vmbr0', type: 'bridge' };
  const address = { cidr: '192.168.1.10/24', gateway: '192.168.1.1' };
  const network = { subnet: '192.168.1.0/24', gateway: '192.168.1.1' };
  const other: Interface = { iface: 'vmbr1', type: 'bridge', cidr: '10.0.0.10/24', gateway: '10.0.0.1' };

  it('is that of the bridge with the address of the API', () => {
    assert.deepEqual(findNetwork([other, { ...bridge, ...address }], '192.168.1.10'), { bridge: 'vmbr0', ...network });
    assert.equal(findNetwork([other, { ...bridge, ...address }], 'pve.home')?.bridge, 'vmbr1');
  });

  it('can be a VLAN on a bridge', () => {
    const wanted = { bridge: 'vmbr0', vlan: 20, ...network };
    const named = { iface: 'vmbr0.20', type: 'vlan', ...address };
    const own = { iface: 'servers', type: 'vlan', 'vlan-raw-device': 'vmbr0', 'vlan-id': '20', ...address };
    for (const vlan of [named, own]) assert.deepEqual(findNetwork([bridge, vlan], 'pve.home'), wanted);
  });

  it('cannot be that of a NIC without a bridge', () => {
    assert.equal(findNetwork([bridge, { iface: 'eno1', type: 'eth', ...address }], '192.168.1.10'), undefined);
  });

  it('has no name server that works only on the host', () => {
    const lan = { ...network, bridge: 'vmbr0' };
    assert.deepEqual(nameserversFor(lan, ['100.100.100.100', '127.0.0.53']), ['192.168.1.1']);
    assert.deepEqual(nameserversFor(lan, ['127.0.0.1', '192.168.2.2']), ['192.168.2.2']);
    assert.deepEqual(nameserversFor({ ...lan, subnet: '100.64.0.0/24' }, ['100.64.0.2']), ['100.64.0.2']);
  });
});
