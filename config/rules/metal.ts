import { isDeepStrictEqual } from 'node:util';
import { patchesOf } from '../nodes/bootConfiguration';
import { onlyVms } from '../nodes/metal';
import { Problem } from '../problem';
import { mapping } from '../reading/values';
import { metalNodeShape } from '../shapes/nodes';
import { withoutVm } from './issues';
import { claimedTwice, nodeClaims, rule, nodeRule, type StackFileRule } from './rule';

/** All other keys of a node describe its VM. */
const OF_ANY_MACHINE = [
  'role',
  'metal',
  'address',
  'ipv6',
  'variant',
  'uuid',
  'mac',
  'release',
  'labels',
  'taints',
  'patches',
];

/** Nodes without a VM. */
export const METAL_RULES: StackFileRule[] = [
  nodeRule([], function* (name, node) {
    const { role, address, metal, uuid } = node;
    if (!metal) return;
    const defaults = mapping(metalNodeShape.parse({ role, address }));
    for (const [key, value] of Object.entries(node))
      if (!OF_ANY_MACHINE.includes(key) && !isDeepStrictEqual(value, defaults[key]))
        yield withoutVm(['nodes', name, key], JSON.stringify(value));
    const command = `talosctl -n ${address} get systeminformation`;
    if (uuid === undefined)
      yield new Problem(
        ['nodes', name, 'uuid'],
        `the UUID that ${command} shows`,
        'none',
        `prox-ops cannot recognize the machine of ${name} without its UUID. Set uuid to the value from: ${command}`,
      );
    if (metal.dataDisks.includes(metal.installDisk))
      yield new Problem(
        ['nodes', name, 'metal', 'dataDisks'],
        'other disks than the system disk',
        metal.installDisk,
        `${metal.installDisk} cannot be a data disk, because Talos is installed on it. Remove it from this list.`,
      );
  }),

  rule(['nodes'], (config) => {
    const claims = nodeClaims(config, 'mac');
    const isMetal = (name: string): boolean => config.nodes[name]?.metal !== undefined;
    // Two VMs with one address are a problem of another rule.
    const vmsFirst = claims.toSorted((left, right) => Number(isMetal(left.owner)) - Number(isMetal(right.owner)));
    return [...claimedTwice('MAC address', vmsFirst)].filter(({ at }) => isMetal(String(at[1])));
  }),

  // Without a MAC address, prox-ops configures no NIC of the machine.
  nodeRule(['cluster', 'talos'], function* (name, node, config) {
    const { vip } = config.cluster;
    if (vip === undefined || node.role !== 'controlplane' || !node.metal || node.mac !== undefined) return;
    if (!JSON.stringify(patchesOf(config, node)).includes(`"${vip}"`))
      yield new Problem(
        ['nodes', name, 'mac'],
        `the MAC address of the NIC for cluster.vip, or a patch that gives ${vip} to a link`,
        'neither',
        `${name} could not take over the VIP, because prox-ops does not know its NIC. Set mac, or add a ` +
          `patch that gives ${vip} to a link.`,
      );
  }),
];

/** The same rules for only the nodes that have a VM. A stack file without `proxmox` has none. */
export function forVms(rules: StackFileRule[]): StackFileRule[] {
  return rules.map((one) => ({
    ...one,
    check: (config) => (mapping(config.proxmox).endpoint === '' ? [] : one.check(onlyVms(config))),
  }));
}
