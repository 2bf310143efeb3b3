import { isDeepStrictEqual } from 'node:util';
import { unplugsNic } from '@prox-ops/operations/vmOptions/vmArguments';
import { readDescription } from '../../config/plan';
import { valueAt } from '../../config/reading/values';
import type { Change } from '../engine/changes';

/** Paths of a VM's properties that differ, by what it takes to change them. */
export interface VmChange {
  /** A new VM. */
  replace: string[];
  /** Proxmox changes them only while the VM is off, or they would cut the running node off. */
  restart: string[];
  /** Proxmox changes them at once, and a mistake can hurt. */
  live: string[];
}

/** They follow from the release and the patches, which are compared on their own. */
const OF_RELEASE = /^(description|clone)\b/;
/** The machine does not notice them. A larger disk is noticed at the next boot. */
const HARMLESS = /^(tags|onBoot|poolId|started)\b|^disks\[\d+\]\.(size|speed|backup|replicate)\b/;
/** The real provider powers a VM off for these, and a node keeps its VM. */
const WHILE_OFF = [
  /^(agent|audioDevice|cpu|hostpcis|initialization|keyboardLayout|machine|memory|numas|operatingSystem)\b/,
  /^(scsiHardware|serialDevices|smbios|tabletDevice|usbs|vga|virtiofs|watchdog)\b|^disks\[\d+\]\.aio$/,
];
/** It also does for these, but no restart by prox-ops changes them. */
const WHILE_OFF_OTHERWISE = /^(acpi|bios|bootOrders|efiDisk|kvmArguments|tpmState)\b|^disks\[\d+\]\.datastoreId$/;
const RESTART = [
  ...WHILE_OFF,
  /^disks\[\d+\]\.(cache|discard|iothread|ssd)$/,
  /^networkDevices\[\d+\]\.(firewall|model|mtu|queues)$/,
  /^networkDevices\[0\]\.(bridge|vlanId)$/,
];
const LIVE = /^networkDevices\b/;

/** Values that make the VM another machine, or move one of its disks, by the property that has them. */
const IDENTITY: Record<string, (inputs: unknown) => unknown> = {
  smbios: (inputs) => valueAt(inputs, ['smbios', 'uuid']),
  networkDevices: (inputs) => listAt(inputs, 'networkDevices')[0]?.['macAddress'],
  initialization: (inputs) => [valueAt(inputs, ['initialization', 'datastoreId']), firstAddress(inputs)],
  disks: (inputs) => listAt(inputs, 'disks').length,
};

/** What is not known to be possible in place counts as a reason for a new VM, if the engine would create one. */
export function vmChangeOf(vm: Change | undefined): VmChange {
  const { before, after, ops = [], paths = [] } = vm ?? {};
  const isReplaced = ops.some((op) => op.includes('replace'));
  // An adopted VM that the stack file no longer describes differs in all that it had kept.
  const isForeign = isReplaced && readDescription(before?.description).talos === undefined;
  const needOf = (path: string): keyof VmChange | undefined => {
    const identity = IDENTITY[propertyOf(path)];
    if (OF_RELEASE.test(path)) return undefined;
    // An adopted VM gets the default downDelay with its next release. That must not cost it its VM.
    if (propertyOf(path) === 'startup') return undefined;
    if (isForeign || (isReplaced && identity && !isDeepStrictEqual(identity(before), identity(after))))
      return 'replace';
    if (HARMLESS.test(path)) return isReplaced && systemDiskGrowth(vm) < 0 ? 'replace' : undefined;
    if (RESTART.some((pattern) => pattern.test(path))) return 'restart';
    if (LIVE.test(path)) return unplugsNic(before?.networkDevices, after?.networkDevices) ? 'restart' : 'live';
    return isReplaced ? 'replace' : undefined;
  };
  const withNeed = (need: keyof VmChange): string[] => paths.filter((path) => needOf(path) === need);
  return { replace: withNeed('replace'), restart: withNeed('restart'), live: withNeed('live') };
}

/** Whether the provider powers a running VM off and on for this path, unless `rebootAfterUpdate` is false. */
export function needsPowerOff(path: string): boolean {
  return [...WHILE_OFF, WHILE_OFF_OTHERWISE].some((pattern) => pattern.test(path));
}

/** `disks[0].cache` -> `disks` */
export function propertyOf(path: string): string {
  return path.replace(/[[.].*/, '');
}

/** In GiB. 0 if it is not known. */
export function systemDiskGrowth(vm: Change | undefined): number {
  const [before, after] = [vm?.before, vm?.after].map((inputs) => listAt(inputs, 'disks')[0]?.['size']);
  return typeof before === 'number' && typeof after === 'number' ? after - before : 0;
}

/** Without its prefix length. With DHCP, the provider has `dhcp`. */
function firstAddress(inputs: unknown): string | undefined {
  const [first] = listAt(valueAt(inputs, ['initialization']), 'ipConfigs');
  const address = valueAt(first, ['ipv4', 'address']) ?? valueAt(first, ['ipv6', 'address']);
  return typeof address === 'string' ? address.split('/')[0] : undefined;
}

function listAt(inputs: unknown, key: string): Record<string, unknown>[] {
  const list = valueAt(inputs, [key]);
  return Array.isArray(list) ? (list as Record<string, unknown>[]) : [];
}
