import type * as cel from '@marcbachmann/cel-js';
import type * as celValues from '@marcbachmann/cel-js/evaluator';
import { keyOf, serialOf, usualOptions } from '@prox-ops/operations/clients/diskSlots';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { nameOf } from '@prox-ops/operations/talosForm/newParts';
import { patchesOf } from '../nodes/bootConfiguration';
import { plannedDataDisks, hardwareOf, linkSelector } from '../nodes/placement';
import { SCRATCH, scratchDisksOf } from '../nodes/scratchDisks';
import { systemDiskSlot, vmArgumentsOf } from '../nodes/vmArguments';
import { Problem } from '../problem';
import type { NodeConfig, StackConfig } from '../schema';
import { receivedPatches, type Patch, selectorOf } from './receivers';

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
    const [disk] =
      patch['kind'] === 'VolumeConfig' ? [] : missing.flatMap(([, node]) => plannedDataDisks(config, node));
    const working = disk ? linkSelector(disk.slot) : 'system_disk';
    return new Problem(
      at,
      `a selector that matches a disk, like ${working}`,
      selector,
      (names) =>
        `Talos would find no disk for the volume ${String(patch['name'])} on a new VM of ${names}, because none of its virtual disks matches the selector.`,
      {
        remedy: `Select ${disk ? `the data disk by its link, here ${keyOf(disk)}` : 'the system disk'}: ${working}`,
        nodes: missing.map(([name]) => name),
      },
    );
  });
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
  return disksOf(config, node).every((disk) =>
    reportsOf(disk, selector).every((report) => evaluated(selector, report, disk.isSystem) === false),
  );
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
