import { isDeepStrictEqual } from 'node:util';
import { patchesOf } from '../nodes/bootConfiguration';
import { onlyVms } from '../nodes/metal';
import { Problem } from '../problem';
import { mapping } from '../reading/values';
import { metalNodeShape } from '../shapes/nodes';
import { withoutVm } from './issues';
import { claimedTwice, nodesOf, rule, type Rule } from './rule';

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
export const METAL_RULES: Rule[] = [
  rule(['nodes'], (config) =>
    nodesOf(config).flatMap(([name, node]) => {
      const { role, address, metal, uuid } = node;
      if (!metal) return [];
      const defaults = mapping(metalNodeShape.parse({ role, address }));
      const problem = (at: string[], ...texts: [string, string, string]): Problem =>
        new Problem(['nodes', name, ...at], ...texts);
      const problems = Object.entries(node)
        .filter(([key, value]) => !OF_ANY_MACHINE.includes(key) && !isDeepStrictEqual(value, defaults[key]))
        .map(([key, value]) => withoutVm(['nodes', name, key], JSON.stringify(value)));
      const command = `talosctl -n ${address} get systeminformation`;
      if (uuid === undefined)
        problems.push(
          problem(
            ['uuid'],
            `the UUID that ${command} shows`,
            'none',
            `prox-ops cannot recognize the machine of ${name} without its UUID. Set uuid to the value from: ${command}`,
          ),
        );
      if (metal.dataDisks.includes(metal.installDisk))
        problems.push(
          problem(
            ['metal', 'dataDisks'],
            'other disks than the system disk',
            metal.installDisk,
            `${metal.installDisk} cannot be a data disk, because Talos is installed on it. Remove it from this list.`,
          ),
        );
      return problems;
    }),
  ),

  rule(['nodes'], (config) => {
    const claims = nodesOf(config).flatMap(([name, { mac }]) =>
      mac === undefined ? [] : { at: ['nodes', name, 'mac'], value: mac, owner: name },
    );
    const isMetal = (name: string): boolean => config.nodes[name]?.metal !== undefined;
    // Two VMs with one address are a problem of another rule.
    const vmsFirst = claims.toSorted((left, right) => Number(isMetal(left.owner)) - Number(isMetal(right.owner)));
    return claimedTwice('MAC address', vmsFirst).filter(({ at }) => isMetal(String(at[1])));
  }),

  // Without a MAC address, prox-ops configures no NIC of the machine.
  rule(['cluster', 'talos', 'nodes'], (config) => {
    const { vip } = config.cluster;
    return nodesOf(config)
      .filter(([, { metal, mac, role }]) => metal && mac === undefined && role === 'controlplane' && vip !== undefined)
      .filter(([, node]) => !JSON.stringify(patchesOf(config, node)).includes(`"${vip}"`))
      .map(([name]) => {
        const expected = `the MAC address of the NIC for cluster.vip, or a patch that gives ${vip} to a link`;
        return new Problem(
          ['nodes', name, 'mac'],
          expected,
          'neither',
          `${name} could not take over the VIP, because prox-ops does not know its NIC. Set mac, or add a ` +
            `patch that gives ${vip} to a link.`,
        );
      });
  }),
];

/** The same rules for only the nodes that have a VM. A stack file without `proxmox` has none. */
export function forVms(rules: Rule[]): Rule[] {
  return rules.map((one) => ({
    ...one,
    check: (config) => (mapping(config.proxmox).endpoint === '' ? [] : one.check(onlyVms(config))),
  }));
}
