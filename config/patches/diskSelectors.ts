import type * as cel from '@marcbachmann/cel-js';
import type * as celValues from '@marcbachmann/cel-js/evaluator';
import { keyOf, serialOf, usualOptions } from '@prox-ops/operations/clients/diskSlots';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { GIB } from '@prox-ops/operations/runtime/sizes';
import { parseBytes } from '@prox-ops/operations/runtime/values';
import { nameOf } from '@prox-ops/operations/talosForm/newParts';
import { maxBy } from 'es-toolkit/array/maxBy';
import { patchesOf } from '../nodes/bootConfiguration';
import {
  type DataDiskPlan,
  furtherDataDisk,
  hardwareOf,
  hasSatellite,
  linkSelector,
  plannedDataDisks,
} from '../nodes/placement';
import { SCRATCH, scratchDisksOf } from '../nodes/scratchDisks';
import { systemDiskSlot, vmArgumentsOf } from '../nodes/vmArguments';
import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { NodeConfig, StackConfig } from '../schema';
import { receivedPatches, type Patch, type PatchWithNodes, selectorOf } from './receivers';

/** A disk of a VM, as the stack file describes it. */
interface VmDisk {
  /** Like `scsi1`. */
  key: string;
  /** GiB. */
  size: number;
  serial: string;
  ssd: boolean | undefined;
  isSystem: boolean;
}

/** Only a warning: a VM that exists may have other disks, and a patch for a whole role may be meant for some of its nodes. */
export function selectorsWithoutMatch(config: StackConfig): Problem[] {
  return receivedPatches(config).flatMap(({ at, patch, nodes }) => {
    const selector = selectorOf(patch);
    if (selector === undefined) return [];
    const missing = nodes.filter(([, node]) => isLast(config, node, patch) && cannotMatch(config, node, selector));
    if (missing.length === 0) return [];
    const { advice, working } = proposedDisk(config, missing, patch);
    return new Problem(
      at,
      `a selector that matches a disk, like ${working}`,
      selector,
      (names) =>
        `Talos would find no disk for the volume ${String(patch['name'])} on a new VM of ${names}, because none of its virtual disks matches the selector.`,
      {
        remedy: `${advice}: ${working}`,
        nodes: missing.map(([name]) => name),
      },
    );
  });
}

/** A data disk with room that nothing else uses, or else a further one. A volume that grows takes all of its disk. */
function proposedDisk(
  config: StackConfig,
  nodes: PatchWithNodes['nodes'],
  volume: Patch,
): { advice: string; working: string } {
  const found = nodes.find(([, node]) => plannedDataDisks(config, node).length > 0);
  if (!found || volume['kind'] === 'VolumeConfig') return { advice: 'Select the system disk', working: 'system_disk' };
  const [name, node] = found;
  const sizeAt = (key: string): number => parseBytes(valueAt(volume, ['provisioning', key])) / GIB;
  const free = unusedDataDisks(config, node, volume).find(({ size }) => size > sizeAt('minSize'));
  if (free)
    return { advice: `Select the data disk by its link, here ${keyOf(free)}`, working: linkSelector(free.slot) };
  // The partition table needs some of the disk.
  const size = Math.ceil(Math.max(sizeAt('minSize'), sizeAt('maxSize')) || USUAL_VOLUME) + 1;
  const { setting, slot } = furtherDataDisk(config, name, node, size);
  return { advice: `Give it another data disk, with ${setting}. Select that by its link`, working: linkSelector(slot) };
}

/** GiB, for a volume without a size. */
const USUAL_VOLUME = 9;

/** LINSTOR and `machine.disks` count for the first data disk, and each other volume for the largest one that it may select. */
function unusedDataDisks(config: StackConfig, node: NodeConfig, volume: Patch): DataDiskPlan[] {
  const patches = patchesOf(config, node);
  const isFirstUsed = hasSatellite(config, node) || patches.some((one) => valueAt(one, ['machine', 'disks']));
  const others = patches.filter((one) => nameOf(one) !== nameOf(volume) && ('$patch' in one || selectorOf(one)));
  // The last patch of a volume wins.
  const selectors = new Map(others.map((one) => [nameOf(one), selectorOf(one)]));
  let unused = plannedDataDisks(config, node).slice(isFirstUsed ? 1 : 0);
  for (const selector of selectors.values().filter((one) => one !== undefined)) {
    const keys = disksOf(config, node).flatMap((disk) => (mayMatch(disk, selector) ? disk.key : []));
    const selected = unused.filter((disk) => keys.includes(keyOf(disk)));
    const largest = maxBy(selected, ({ size }) => size);
    unused = unused.filter((disk) => disk !== largest);
  }
  return unused;
}

/** Whether no later patch of the node has another selector for the volume, or deletes it. */
function isLast(config: StackConfig, node: NodeConfig, patch: Patch): boolean {
  const same = patchesOf(config, node).filter((one) => nameOf(one) === nameOf(patch));
  return (
    selectorOf(same.findLast((one) => '$patch' in one || selectorOf(one) !== undefined) ?? {}) === selectorOf(patch)
  );
}

/** A device that is passed through may bring other disks. */
function cannotMatch(config: StackConfig, node: NodeConfig, selector: string): boolean {
  if (node.pci.length + node.usb.length > 0) return false;
  return !disksOf(config, node).some((disk) => mayMatch(disk, selector));
}

function mayMatch(disk: VmDisk, selector: string): boolean {
  return reportsOf(disk, selector).some((report) => evaluated(selector, report, disk.isSystem) !== false);
}

function disksOf(config: StackConfig, node: NodeConfig): VmDisk[] {
  const vm = vmArgumentsOf(config, node);
  const further = [
    ...plannedDataDisks(config, node).map((disk) => ({ ...disk, usual: serialOf(disk.slot) })),
    ...scratchDisksOf({ vm, storage: '' }).map((disk) => ({ ...disk, usual: `${SCRATCH}${disk.slot}` })),
  ];
  const { disk: size } = hardwareOf(config, node);
  return [
    {
      key: systemDiskSlot(vm),
      size,
      serial: vm.disks?.system?.serial ?? '',
      ssd: vm.disks?.system?.ssd,
      isSystem: true,
    },
    ...further.map(({ slot, size, usual }) => {
      const { serial = usual, ssd } = vm.disks?.[keyOf({ slot })] ?? {};
      return { key: keyOf({ slot }), size, serial, ssd, isSystem: false };
    }),
  ];
}

/** Links in /dev/disk/by-path and its other folders are not known here. */
const ONLY_LINKS_BY_ID = /^(?!.*by-(?!id\b)).*(by-id|_(data|scratch)|-(scsi|virtio)\d)/s;

/**
 * What Talos may report about a disk. A field that is not certain is left out, so a selector that depends on it has no result.
 * The link of a SCSI disk has its serial number or its slot, and Talos reports no `serial` for it.
 */
function reportsOf({ key, size, serial, ssd = usualOptions(key).ssd }: VmDisk, selector: string): object[] {
  const common = { size: unsigned(BigInt(size) * 2n ** 30n), readonly: false, cdrom: false };
  const withLinks = (...ids: string[]): object =>
    ONLY_LINKS_BY_ID.test(selector) ? { symlinks: ids.map((id) => `/dev/disk/by-id/${id}`) } : {};
  if (key.startsWith('virtio')) return [{ ...common, transport: 'virtio', model: '', serial }];
  const emulated = { ...common, model: 'QEMU HARDDISK', rotational: !ssd };
  if (key.startsWith('sata')) return [{ ...emulated, transport: 'sata' }];
  return [`drive-${key}`, ...(serial === '' ? [] : [serial])].map((id) => ({
    ...emulated,
    transport: 'virtio',
    serial: '',
    ...withLinks(`scsi-0QEMU_QEMU_HARDDISK_${id}`),
  }));
}

/* eslint-disable @typescript-eslint/no-require-imports -- most stacks have no selector */
function unsigned(value: bigint): unknown {
  const { UnsignedInt } = require('@marcbachmann/cel-js/evaluator') as typeof celValues;
  return new UnsignedInt(value);
}

let loaded: cel.Environment | undefined;

/** As Talos defines it for disks. */
function environment(): cel.Environment {
  if (loaded) return loaded;
  const { Environment } = require('@marcbachmann/cel-js') as typeof cel;
  loaded = new Environment()
    .registerVariable('disk', 'dyn')
    .registerVariable('system_disk', 'bool')
    .registerFunction('glob(string, string): bool', matchesGlob);
  for (const [index, letter] of [...'KMGTPE'].entries())
    loaded
      .registerConstant(`${letter}iB`, 'uint', unsigned(1024n ** BigInt(index + 1)))
      .registerConstant(`${letter === 'K' ? 'k' : letter}B`, 'uint', unsigned(1000n ** BigInt(index + 1)));
  return loaded;
}
/* eslint-enable @typescript-eslint/no-require-imports */

function matchesGlob(pattern: string, text: string): boolean {
  return new RegExp(`^${pattern.split('*').map(RegExp.escape).join('.*')}$`).test(text);
}

/** Undefined if the result depends on what the report lacks. Talos itself refuses a selector that is no expression. */
function evaluated(selector: string, disk: object, isSystem: boolean): unknown {
  // has() would take an unknown field for an absent one.
  if (/\bhas\s*\(/.test(selector)) return undefined;
  return orUndefined((): unknown => environment().evaluate(selector, { disk, system_disk: isSystem }));
}
