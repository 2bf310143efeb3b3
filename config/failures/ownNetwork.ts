import { hasOwnNetwork, patchedAddresses } from '../machines/nics';
import { addressNumber, familyOf } from '../values/ip';
import type { Failure, PatchedMachine } from './machine';

/** prox-ops knows only the first NIC, but the patches put the node's address on a link above it. */
export function addressAboveNic({ config, node }: PatchedMachine): Failure[] {
  if (!hasOwnNetwork(config.cluster, node)) return [];
  const patched = patchedAddresses(config, node);
  const on = patched.find(({ address }) => address === node.address)?.on;
  if (on === undefined) return [];
  const { vip } = config.cluster;
  const lacksVip = node.role === 'controlplane' && vip !== undefined && !patched.some(({ address }) => address === vip);
  const about = { at: ['cluster', 'configureNics'], expected: 'the address on the first NIC', found: `it on a ${on}` };
  const ofVip: Failure = {
    ...{ certain: 'always', at: ['cluster', 'vip'], expected: `a patch that gives it to the ${on}`, found: 'none' },
    message: (nodes) => `${nodes} could not take over the VIP, because no patch gives it to the ${on}.`,
    remedy: `Add \${cluster.vip} as the VIP of that link to talos.patches.controlplane.`,
  };
  const ofNewVm: Failure =
    on === 'VLAN'
      ? {
          ...about,
          certain: 'on a new disk',
          message: (nodes) =>
            `A new VM for ${nodes} could not be configured, because it waits at its address without the VLAN tag that the patches set.`,
          remedy:
            'Upgrade in place, with rollout.strategy: in-place. For a new VM, set cluster.vlan, and remove the VLAN from the patches.',
        }
      : {
          ...about,
          certain: 'possibly on a new disk',
          message: (nodes) =>
            `A new VM for ${nodes} may lose its network, because cloud-init gives its address to the first NIC, and the patches also give it to a ${on}.`,
          remedy: 'Try it with one worker first. An upgrade in place is not affected.',
        };
  return lacksVip ? [ofVip, ofNewVm] : [ofNewVm];
}

/** Without a subnet, Talos gives the kubelet and etcd the lowest address of the machine. */
export function lowerAddress({ config, node, setting }: PatchedMachine): Failure[] {
  if (config.talos.presets !== false || setting('machine.kubelet.nodeIP.validSubnets') !== undefined) return [];
  const further = node.nics.slice(1).flatMap(({ address }) => address?.split('/')[0] ?? []);
  const isLower = (one: string): boolean =>
    familyOf(one) === familyOf(node.address) && addressNumber(one) < addressNumber(node.address);
  if (!further.some(isLower)) return [];
  return [
    {
      ...{ certain: 'never', at: ['talos', 'presets'], expected: 'a subnet for the kubelet', found: 'none' },
      message: (nodes) =>
        `The kubelet and etcd of ${nodes} may move to a further network, because it has a lower address and nothing names their subnet.`,
      remedy: 'Remove talos.presets before you add that network.',
    },
  ];
}
