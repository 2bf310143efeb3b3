import { isDeepStrictEqual } from 'node:util';
import { patchesOf } from '../bootConfiguration';
import { onlyVms } from '../metal';
import { Problem } from '../problem';
import { mapping } from '../reading/values';
import { metalNodeShape } from '../shapes/nodes';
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
      const problems = Object.entries(node)
        .filter(([key, value]) => !OF_ANY_MACHINE.includes(key) && !isDeepStrictEqual(value, defaults[key]))
        .map(([key, value]) => [[key], 'none, because a node with `metal` has no VM', JSON.stringify(value)]);
      if (uuid === undefined)
        problems.push([['uuid'], `the UUID that talosctl -n ${address} get systeminformation shows`, 'none']);
      if (metal.dataDisks.includes(metal.installDisk))
        problems.push([['metal', 'dataDisks'], 'other disks than the system disk', metal.installDisk]);
      return (problems as [string[], string, string][]).map(
        ([at, expected, found]) => new Problem(['nodes', name, ...at], expected, found),
      );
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
        return new Problem(['nodes', name, 'mac'], expected, 'neither');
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
