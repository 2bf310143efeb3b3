import assert from 'node:assert/strict';
import { MachineConfiguration } from '../../../lab/talos/configuration.js';
import { etcdAddresses, kubeletAddresses } from '../../../lab/talos/own-addresses.js';

const ADDRESS = '127.20.67.1';

function configuration(kubelet: object, cluster: object): MachineConfiguration {
  const interfaces = [
    { interface: 'eth0', addresses: [`${ADDRESS}/23`, 'fd00:1::11/64'] },
    { interface: 'dummy0', addresses: ['fd00:fe::11/128'] },
  ];
  const text = JSON.stringify({ version: 'v1alpha1', machine: { kubelet, network: { interfaces } }, cluster });
  return MachineConfiguration.parse(text) ?? assert.fail('no v1alpha1 document');
}

describe('lab: the addresses that a machine reports', () => {
  it('gives the kubelet one address of each family, in the order of its subnets', () => {
    const of = (...validSubnets: string[]) =>
      kubeletAddresses(configuration({ nodeIP: { validSubnets } }, {}), ADDRESS);
    assert.deepEqual(of('127.20.66.0/23'), [ADDRESS]);
    assert.deepEqual(of('127.20.66.0/23', 'fd00:1::/64'), [ADDRESS, 'fd00:1::11']);
    assert.deepEqual(of('::/0', '!fd00:1::11', '127.20.66.0/23'), ['fd00:fe::11', ADDRESS]);
  });

  it('follows the service subnets if the kubelet has none', () => {
    const cluster = { network: { serviceSubnets: ['fd00:43::/112', '10.43.0.0/16'] } };
    assert.deepEqual(kubeletAddresses(configuration({}, cluster), ADDRESS), ['fd00:1::11', ADDRESS]);
  });

  it('lets etcd advertise a loopback address instead of that of the node', () => {
    const of = (etcd: object) => etcdAddresses(configuration({}, { etcd }), ADDRESS);
    assert.deepEqual([of({}), of({ advertisedSubnets: ['fd00:fe::/64'] })], [[ADDRESS], ['fd00:fe::11']]);
  });
});
