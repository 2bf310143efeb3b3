import type { Mismatch } from '@prox-ops/operations/runtime/errors';
import { addressNumber, networkContains, hostOf, parseNetwork } from '../values/ip';
import type { StackConfig } from '../schema';

/**
 * Conditions that are checked twice: in the stack file by config/rules, and on the planned resources by the policies.
 * A changed component can plan something else than the stack file says.
 */

/** Items that have a value in common, by that value. */
export function duplicates<T, V>(items: Iterable<T>, valueOf: (item: T) => V): Map<V, [T, ...T[]]> {
  const groups = new Map<V, [T, ...T[]]>();
  for (const item of items) {
    const group = groups.get(valueOf(item));
    if (group) group.push(item);
    else groups.set(valueOf(item), [item]);
  }
  return new Map([...groups].filter(([, group]) => group.length > 1));
}

/** With an even number of members, etcd needs one more for a majority but survives the same number of failures. */
export function isGoodForQuorum(controlPlanes: number): boolean {
  return controlPlanes % 2 === 1;
}

/** VM ids of the templates of each release slot and named variant: two per host. */
export function templateSlots({
  templateIds,
  hosts,
}: {
  templateIds: Record<string, number>;
  hosts: unknown[];
}): { first: number; last: number }[] {
  return Object.values(templateIds).map((first) => ({ first, last: first + hosts.length * 2 - 1 }));
}

export function isInSlot({ first, last }: { first: number; last: number }, vmId: number): boolean {
  return vmId >= first && vmId <= last;
}

/** Why no host in a subnet can have this address; undefined when one can. */
export function hostAddressProblem(address: string, subnet: string): Mismatch | undefined {
  const network = parseNetwork(subnet);
  if (!networkContains(network, address)) return { expected: `an address in ${subnet}`, found: address };
  if (network.last - network.first <= 1n) return undefined;
  const expected = `a host's address in ${subnet}`;
  const number = addressNumber(address);
  if (number === network.first) return { expected, found: `${address}, the network's own address` };
  if (number === network.last && network.family === 4) return { expected, found: `${address}, the broadcast address` };
  return undefined;
}

/** Addresses in the cluster's subnet that no node can have. */
export function reservedAddresses({ cluster, proxmox }: Pick<StackConfig, 'cluster' | 'proxmox'>) {
  const value = proxmox.endpoint && hostOf(proxmox.endpoint);
  const api = { at: ['proxmox', 'endpoint'], value, owner: 'the Proxmox API' };
  return [
    { at: ['cluster', 'gateway'], value: cluster.gateway, owner: 'the gateway' },
    ...(cluster.vip === undefined ? [] : [{ at: ['cluster', 'vip'], value: cluster.vip, owner: "the cluster's VIP" }]),
    // A host may route for its own VMs.
    ...(value === '' || value === cluster.gateway ? [] : [api]),
  ];
}

export const DRBD = 'siderolabs/drbd';

/** The image factory accepts these former names of its extensions, and does not list them. */
const PRESENT_NAMES = new Map(
  Object.entries({
    'amdgpu-firmware': 'amdgpu',
    gasket: 'gasket-driver',
    'i915-ucode': 'i915',
    'nonfree-kmod-nvidia': 'nonfree-kmod-nvidia-lts',
    'nvidia-container-toolkit': 'nvidia-container-toolkit-lts',
    'nvidia-fabricmanager': 'nvidia-fabricmanager-lts',
    'nvidia-open-gpu-kernel-modules': 'nvidia-open-gpu-kernel-modules-lts',
    'talos-vmtoolsd': 'vmtoolsd-guest-agent',
    'usb-modem': 'usb-modem-drivers',
    'v4l-uvc': 'v4l-uvc-drivers',
    'xe-guest-utilities': 'xen-guest-agent',
  }).map(([former, present]) => [`siderolabs/${former}`, `siderolabs/${present}`]),
);

/** For rules. A schematic keeps the name as it was typed, so that its id stays. */
export function presentName(extension: string): string {
  return PRESENT_NAMES.get(extension) ?? extension;
}

const NVIDIA_MODULES = /^siderolabs\/(?:nonfree-kmod-nvidia|nvidia-open-gpu-kernel-modules)-(\w+)$/;
/** Extensions with the drivers of Intel and AMD GPUs. Their firmware is all that a pod needs. */
const OTHER_GPUS = /^siderolabs\/(i915|xe|amdgpu)/;

export function hasNvidia(extensions: string[]): boolean {
  return extensions.some((name) => NVIDIA_MODULES.test(name));
}

export function hasGpuDrivers(extensions: string[]): boolean {
  return hasNvidia(extensions) || extensions.some((name) => OTHER_GPUS.test(name));
}

/** The extensions whose drivers prox-ops sets up. Nodes may run with a former name next to another driver, and would reboot for its modules. */
export function driversToSetUp(extensions: string[]): string[] {
  return hasGpuDrivers(extensions) ? extensions : extensions.map(presentName);
}

/** What the image of a GPU node lacks: drivers of Intel, AMD or NVIDIA. */
export function gpuProblem(extensions: string[]): Mismatch | undefined {
  const drivers = driversToSetUp(extensions);
  if (!hasGpuDrivers(drivers)) return { expected: 'drivers of a GPU (NVIDIA, i915, xe or amdgpu)', found: 'none' };
  const find = (names: string[], pattern: RegExp): string | undefined =>
    names.flatMap((name) => pattern.exec(name)?.[1] ?? [])[0];
  const modules = find(drivers, NVIDIA_MODULES);
  if (modules === undefined) return undefined;
  // NVIDIA kernel modules need the container toolkit of the same branch (production, lts).
  const toolkit = find(extensions.map(presentName), /^siderolabs\/nvidia-container-toolkit-(\w+)$/);
  if (toolkit === modules) return undefined;
  const name = 'siderolabs/nvidia-container-toolkit';
  return { expected: `${name}-${modules}`, found: toolkit === undefined ? 'none' : `${name}-${toolkit}` };
}
