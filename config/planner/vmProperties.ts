import type { SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import type { SettableArgument } from '../shapes/vm';

function below<Parent extends string, Key extends string>(parent: Parent, ...keys: Key[]): `${Parent}.${Key}`[] {
  return keys.map((key) => `${parent}.${key}` as const);
}

/** The real provider powers a VM off for these. */
export const WHILE_OFF = [
  'agent',
  'audioDevice',
  'cpu',
  'hostpcis',
  'initialization',
  'keyboardLayout',
  'machine',
  'memory',
  'numas',
  'operatingSystem',
  'scsiHardware',
  'serialDevices',
  'smbios',
  'tabletDevice',
  'usbs',
  'vga',
  'virtiofs',
  'watchdog',
  'disks[*].aio',
] as const;

const BY_METHOD = {
  replace: [
    'bios',
    'efiDisk',
    'tpmState',
    'smbios.uuid',
    'networkDevices[0].macAddress',
    ...below('disks[*]', 'datastoreId', 'interface'),
  ],
  restart: [
    ...WHILE_OFF,
    ...below('disks[*]', 'cache', 'discard', 'iothread', 'ssd'),
    'disks[0].serial',
    // For these, Proxmox unplugs a NIC from the running machine or from its bridge.
    ...below('networkDevices[*]', 'firewall', 'model', 'mtu', 'queues'),
    ...below('networkDevices[0]', 'bridge', 'vlanId'),
  ],
  apply: ['networkDevices'],
  none: ['tags', 'onBoot', 'poolId', 'started', ...below('disks[*]', 'size', 'speed', 'backup', 'replicate')],
} as const;

export type VmMethod = keyof typeof BY_METHOD;

/** `disks[*].cache` covers `disks.cache`, and `cpu` covers each argument of that block. */
type CoveredBy<Path extends string> = Path extends `${infer Block}[*].${infer Key}`
  ? `${Block}.${Key}`
  : Path | `${Path}.${string}`;

/** The method for a serial number depends on the kind of its disk: see `replacingPaths`. The limits are its `speed`. */
type ArgumentWithMethod =
  CoveredBy<(typeof BY_METHOD)[VmMethod][number]> | 'disks.serial' | `disks.${keyof typeof SPEED_LIMITS}`;

/** Without a method, the provider would change a running VM, and the plan would show neither a drain nor a restart. */
type NeedsMethodInVmProperties = Record<Exclude<SettableArgument, ArgumentWithMethod>, 'has no method'>;

/**
 * The properties of a VM by their gentlest method. The first list that has a property decides. An update without a rollout
 * replaces the VM for `restart`, too, because it would otherwise stop all affected nodes at once, without a drain.
 */
export const VM_PROPERTIES: Record<VmMethod, readonly string[]> = BY_METHOD satisfies NeedsMethodInVmProperties;

/** Whether a path like `disks[1].cache` is one of these properties, or a part of one. */
export function isInProperties(path: string, properties: readonly string[]): boolean {
  const forms = [path, path.replace(/\[\d+\]/, '[*]')];
  return properties.some((one) => forms.some((form) => form.startsWith(one) && !/\w/.test(form.charAt(one.length))));
}

/** The provider lists what the guest agent reports as changed, whenever a NIC or `started` changes. It cannot be set. */
export function isFromGuest(path: string): boolean {
  return isInProperties(path, ['ipv4Addresses', 'ipv6Addresses', 'networkInterfaceNames']);
}

export function vmMethodsOf(path: string): VmMethod[] {
  return (Object.keys(VM_PROPERTIES) as VmMethod[]).filter((method) => isInProperties(path, VM_PROPERTIES[method]));
}

/** `disks[0].cache` -> `disks` */
export function topProperty(path: string): string {
  return path.replace(/[[.].*/, '');
}
