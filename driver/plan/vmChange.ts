import { isDeepStrictEqual } from 'node:util';
import { unplugsNic } from '@prox-ops/operations/vmOptions/vmArguments';
import type { Difference, SizeChange } from '../../config/planner/differences';
import { isInProperties, topProperty, vmMethodsOf, type VmMethod } from '../../config/planner/vmProperties';
import { valueAt } from '../../config/reading/values';
import type { ResourceChange } from '../engine/pulumi/changes';
import { mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';

/** Values that make the VM another machine, or move one of its disks, by the property that has them. */
const IDENTITY: Record<string, (inputs: unknown) => unknown> = {
  smbios: (inputs) => valueAt(inputs, ['smbios', 'uuid']),
  networkDevices: (inputs) => listAt(inputs, 'networkDevices')[0]?.['macAddress'],
  initialization: (inputs) => [valueAt(inputs, ['initialization', 'datastoreId']), firstAddress(inputs)],
  disks: (inputs) => listAt(inputs, 'disks').length,
};

/** What is not known to be possible in place counts as a reason for a new VM, if the engine would create one. */
export function propertyDifferences(vm: ResourceChange): Difference[] {
  const { before, after, paths = [] } = vm;
  const methodOf = (path: string): VmMethod => methodFor(path, vm);
  // Of a clone, only the template counts, not whether it is linked.
  const valueOf = (inputs: unknown, key: string): unknown => valueAt(inputs, key === 'clone' ? [key, 'vmId'] : [key]);
  const differs = (key: string): boolean => !isDeepStrictEqual(valueOf(before, key), valueOf(after, key));
  // The provider names `__meta` for a replacement that none of its properties asks for.
  const causes = paths.filter((path) => path !== '__meta');
  const isExplained = causes.some((path) => path !== 'description' && methodOf(path) === 'replace');
  return [...new Set(['clone', 'nodeName', 'vmId', ...(isExplained ? causes : paths)])]
    .map((path) => ({ kind: 'vm' as const, path, method: methodOf(path), ...sizesAt(path, vm) }))
    .filter(({ path, method }) => path !== 'description' && (method !== 'none' || differs(topProperty(path))));
}

function methodFor(path: string, vm: ResourceChange): VmMethod {
  const { before, after, ops, paths = [] } = vm;
  // The template follows the release.
  if (!paths.includes(path) || /^(clone|startup)\b/.test(path)) return 'none';
  const engineReplaces = ops.some((op) => op.includes('replace'));
  if (engineReplaces && becomesOtherMachine(path, vm)) return 'replace';
  const method = vmMethodsOf(path).find((one) => engineReplaces || one !== 'replace');
  if (method === 'apply' && unplugsNic(before?.networkDevices, after?.networkDevices)) return 'restart';
  if (!engineReplaces) return method ?? 'none';
  const shrinksSystemDisk = method === 'none' && systemDiskGrowth(vm) < 0;
  return method === undefined || shrinksSystemDisk ? 'replace' : method;
}

function becomesOtherMachine(path: string, { before, after }: ResourceChange): boolean {
  const identity = IDENTITY[topProperty(path)];
  return !isDeepStrictEqual(identity?.(before), identity?.(after));
}

const SIZES: [SizeChange['of'], path: string, read: (inputs: unknown) => number][] = [
  ['memory', 'memory.dedicated', (inputs) => Number(valueAt(inputs, ['memory', 'dedicated'])) / 1024],
  ['cores', 'cpu.cores', (inputs) => Number(valueAt(inputs, ['cpu', 'cores']))],
  ['sockets', 'cpu.sockets', (inputs) => Number(valueAt(inputs, ['cpu', 'sockets']))],
  ['system disk', 'disks[0].size', (inputs) => Number(listAt(inputs, 'disks')[0]?.['size'])],
];

function sizesAt(path: string, { before, after }: ResourceChange): { sizes?: SizeChange[] } {
  const sizes = SIZES.filter(([, at]) => isInProperties(at, [path]))
    .map(([of, , read]) => ({ of, from: read(before), to: read(after) }))
    .filter(({ from, to }) => Math.abs(to - from) > 0);
  return sizes.length > 0 ? { sizes } : {};
}

/** In GiB. 0 if it is not known. */
export function systemDiskGrowth(vm: ResourceChange | undefined): number {
  const [before, after] = [vm?.before, vm?.after].map((inputs) => listAt(inputs, 'disks')[0]?.['size']);
  return typeof before === 'number' && typeof after === 'number' ? after - before : 0;
}

export function gainsDisk({ before, after, paths = [] }: ResourceChange): boolean {
  return (
    paths.some((path) => topProperty(path) === 'disks') &&
    listAt(after, 'disks').length > listAt(before, 'disks').length
  );
}

/** Without its prefix length. With DHCP, the provider has `dhcp`. */
function firstAddress(inputs: unknown): string | undefined {
  const [first] = listAt(valueAt(inputs, ['initialization']), 'ipConfigs');
  const address = valueAt(first, ['ipv4', 'address']) ?? valueAt(first, ['ipv6', 'address']);
  return typeof address === 'string' ? address.split('/')[0] : undefined;
}

function listAt(inputs: unknown, key: string): Record<string, unknown>[] {
  return mappingsInList(valueAt(inputs, [key]));
}
