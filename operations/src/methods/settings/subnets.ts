import { BlockList, isIP } from 'node:net';

/**
 * Whether two lists select the same addresses in the same order. Talos takes `10.0.0.1/24` for `10.0.0.0/24`, and an entry
 * that repeats an earlier one adds nothing, unless an exclusion with `!` has removed addresses since.
 */
export function areSameSubnets(before: unknown, after: unknown): boolean {
  if (!Array.isArray(before) || !Array.isArray(after)) return false;
  const [old, next] = [effective(before.map(String)), effective(after.map(String))];
  return old.length === next.length && old.every((entry, index) => isSame(entry, next[index] ?? ''));
}

function effective(entries: string[]): string[] {
  const firstExclusion = entries.findIndex((entry) => entry.startsWith('!'));
  return entries.filter(
    (entry, index) =>
      (firstExclusion >= 0 && index >= firstExclusion) || entries.findIndex((one) => isSame(one, entry)) === index,
  );
}

function isSame(left: string, right: string): boolean {
  if (left === right) return true;
  const [[address = '', bits], [other = '', otherBits]] = [left.split('/'), right.split('/')];
  const family = isIP(address);
  const isPrefix = /^\d+$/.test(bits ?? '') && Number(bits) <= (family === 4 ? 32 : 128);
  if (family === 0 || family !== isIP(other) || !isPrefix || bits !== otherBits) return false;
  const [network, type] = [new BlockList(), family === 4 ? 'ipv4' : 'ipv6'] as const;
  network.addSubnet(address, Number(bits), type);
  return network.check(other, type);
}
