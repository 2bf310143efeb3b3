import { hasOwnNetwork, patchedAddresses } from '../machines/nics';
import { addressNumber, familyOf } from '../values/ip';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** prox-ops knows only the first NIC, but the patches put the node's address on a link above it. */
export function addressAboveNic({ config, node }: PatchedMachine): Problem[] {
  if (!hasOwnNetwork(config.cluster, node)) return [];
  const patched = patchedAddresses(config, node);
  const on = patched.find(({ address }) => address === node.address)?.on;
  if (on === undefined) return [];
  const { vip } = config.cluster;
  const lacksVip = node.role === 'controlplane' && vip !== undefined && !patched.some(({ address }) => address === vip);
  const ofVip = new Problem(
    ['cluster', 'vip'],
    `a patch that gives it to the ${on}`,
    'none',
    (nodes) => `${nodes} could not take over the VIP, because no patch gives it to the ${on}.`,
    { certain: 'always', remedy: `Add \${cluster.vip} as the VIP of that link to talos.patches.controlplane.` },
  );
  return lacksVip ? [ofVip, ofNewVm(on)] : [ofNewVm(on)];
}

function ofNewVm(on: string): Problem {
  const about: [string[], string, string] = [
    ['cluster', 'configureNics'],
    'the address on the first NIC',
    `it on a ${on}`,
  ];
  if (on === 'VLAN')
    return new Problem(
      ...about,
      (nodes) =>
        `A new VM for ${nodes} could not be configured, because it waits at its address without the VLAN tag that the patches set.`,
      {
        certain: 'on a new disk',
        remedy:
          'Upgrade in place, with rollout.strategy: in-place. For a new VM, set cluster.vlan, and remove the VLAN from the patches.',
      },
    );
  return new Problem(
    ...about,
    (nodes) =>
      `A new VM for ${nodes} may lose its network, because cloud-init gives its address to the first NIC, and the patches also give it to a ${on}.`,
    { certain: 'possibly on a new disk', remedy: 'Try it with one worker first. An upgrade in place is not affected.' },
  );
}

/** Without a subnet, Talos gives the kubelet and etcd the lowest address of the machine. */
export function lowerAddress({ config, node, setting }: PatchedMachine): Problem[] {
  if (config.talos.presets !== false || setting('machine.kubelet.nodeIP.validSubnets') !== undefined) return [];
  const further = node.nics.slice(1).flatMap(({ address }) => address?.split('/')[0] ?? []);
  const isLower = (one: string): boolean =>
    familyOf(one) === familyOf(node.address) && addressNumber(one) < addressNumber(node.address);
  if (!further.some(isLower)) return [];
  const message = (nodes: string): string =>
    `The kubelet and etcd of ${nodes} may move to a further network, because it has a lower address and nothing names their subnet.`;
  const remedy = 'Remove talos.presets before you add that network.';
  return [new Problem(['talos', 'presets'], 'a subnet for the kubelet', 'none', message, { remedy })];
}
