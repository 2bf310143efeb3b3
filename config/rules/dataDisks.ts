import { parseBytes } from '@prox-ops/operations/runtime/values';
import { GIB } from '@prox-ops/operations/runtime/sizes';
import { hasSecureBoot } from '../nodes/images';
import { receivedPatches, type Patch, selectorOf } from '../patches/receivers';
import { plannedDataDisks } from '../nodes/placement';
import { Problem } from '../problem';
import { listOf, mapping, valueAt } from '../reading/values';
import type { NodeConfig, StackConfig } from '../schema';
import { scratchDisksOf } from '../nodes/scratchDisks';
import { vmArgumentsOf } from '../nodes/vmArguments';
import { rule, type StackFileRule } from './rule';

type Part = Pick<StackConfig, 'talos' | 'proxmox' | 'roles' | 'nodes'>;
type Trap = [expected: string, found: string, sentence: string] | undefined;

/** Volumes of the system that Talos finds by their label on any disk. */
const SYSTEM_VOLUMES = new Set(['EPHEMERAL', 'ETCD', 'KUBELET', 'CRI']);
const OWN_VOLUME = /^(User|Raw|Swap)VolumeConfig$/;

/** Every machine must be able to create and open its volumes. A replaced node gets its old data disk, but no old keys. */
export const DATA_DISK_RULES: StackFileRule[] = [
  rule(['talos', 'proxmox', 'roles', 'nodes'], (config) =>
    receivedPatches(config).flatMap(({ at, patch, nodes }) => {
      const traps = nodes.map(([name, node]) => {
        const sizes = plannedDataDisks(config, node).map(({ size }) => size);
        if (sizes.length === 0)
          return tpmTrap(config, node, patch) ?? sizeTrap(name, node, patch, scratchSizes(config, node));
        return dataDiskTrap(patch) ?? tpmTrap(config, node, patch) ?? sizeTrap(name, node, patch, sizes);
      });
      const trap = traps.find((one) => one !== undefined);
      return trap === undefined ? [] : [new Problem(at, ...trap)];
    }),
  ),
];

/** Only a warning: a patch for a whole role may be meant for some of its nodes. */
export function* volumesWithoutDisk(config: Part): Generator<Problem> {
  const hasDisk = (node: NodeConfig): boolean =>
    plannedDataDisks(config, node).length + scratchSizes(config, node).length > 0;
  for (const { at, patch, nodes } of receivedPatches(config)) {
    const names = nodes.filter(([, node]) => needsDataDisk(node, patch) && !hasDisk(node)).map(([name]) => name);
    if (names.length > 0)
      yield new Problem(
        at,
        `a dataDisk for the volume ${String(patch['name'])}`,
        'none',
        (nodes) =>
          `Pods would write to the system disk of ${nodes}, because there is no data disk for the volume ${String(patch['name'])}.`,
        { remedy: 'Set dataDisk, or apply the patch only to nodes that have one.', nodes: names },
      );
  }
}

function scratchSizes(config: Part, node: NodeConfig): number[] {
  return scratchDisksOf({ vm: vmArgumentsOf(config, node), storage: '' }).map(({ size }) => size);
}

function dataDiskTrap(patch: Patch): Trap {
  const selector = selectorOf(patch);
  const name = String(patch['name']);
  if (patch['kind'] === 'VolumeConfig' && SYSTEM_VOLUMES.has(name) && ![undefined, 'system_disk'].includes(selector))
    return [
      `${name} on the system disk, because a new machine would get the old one from its data disk`,
      selector ?? '',
      `A new VM would start with the old ${name} volume, because this patch puts it on a data disk ` +
        `(${selector}). Keep ${name} on the system disk.`,
    ];
  const keys = OWN_VOLUME.test(String(patch['kind'])) ? keysAt(patch, ['encryption']) : [];
  if (keys.length > 0 && keys.every((key) => isInTpm(key) || key['lockToState'] === true))
    return keys.every(isInTpm)
      ? [
          'a key of the kind nodeID, static or kms, because a new machine has a new TPM',
          'only tpm',
          `After a replacement, the node could not open the volume ${name}, because its only key is in the TPM ` +
            'of the old VM. Add a key of the kind nodeID, static or kms.',
        ]
      : [
          'a key without lockToState, because a new machine could not open its data disk',
          'none. If the volume exists, keep its key as it is, and add the new one in another slot',
          `After a replacement, the node could not open the volume ${name}, because lockToState ties its key ` +
            'to the old system disk. Add a key without lockToState in another slot, and keep the old key if the ' +
            'volume exists.',
        ];
  return undefined;
}

/** Talos seals a key to the signature of a Secure Boot image. Without one, it uses another key. */
function tpmTrap(config: Part, node: NodeConfig, patch: Patch): Trap {
  const ofSystem = ['state', 'ephemeral'].map((volume) => ['machine', 'systemDiskEncryption', volume]);
  const lists = [['encryption'], ...ofSystem].map((at) => keysAt(patch, at)).filter((keys) => keys.some(isInTpm));
  if (lists.length > 0 && !vmArgumentsOf(config, node).tpmState)
    return [
      'keys of the kinds nodeID, static or kms, because the VM has no TPM',
      'tpm',
      'Talos cannot encrypt this volume with a tpm key, because the VM has no TPM. Use keys of the kinds ' +
        'nodeID, static or kms.',
    ];
  if (!hasSecureBoot(config, node.variant) && lists.some((keys) => keys.every(isInTpm)))
    return [
      'a key of the kind nodeID, static or kms, because Talos cannot use a TPM without Secure Boot',
      'only tpm',
      'Talos cannot encrypt this volume, because its only key is tpm and the node has no Secure Boot. ' +
        'Add a key of the kind nodeID, static or kms.',
    ];
  return undefined;
}

function sizeTrap(name: string, node: NodeConfig, patch: Patch, sizes: number[]): Trap {
  const least = valueAt(patch, ['provisioning', 'minSize']);
  const largest = Math.max(...sizes);
  // The partition table needs some of the disk.
  if (sizes.length === 0 || !needsDataDisk(node, patch) || parseBytes(least) < largest * GIB) return undefined;
  return [
    `a minSize below the ${largest} GiB of the largest data disk of ${name}`,
    String(least),
    `Talos cannot create this volume on ${name}, because ${String(least)} does not fit on its largest ` +
      `data disk (${largest} GiB). Lower minSize, or enlarge the disk.`,
  ];
}

/** A device that is passed through may bring disks that the stack file does not list. */
function needsDataDisk({ pci, usb }: NodeConfig, patch: Patch): boolean {
  const selector = selectorOf(patch) ?? '';
  const isElsewhere = /!\s*system_disk|_(data|scratch)\d*'|-scsi[1-9]/.test(selector);
  return OWN_VOLUME.test(String(patch['kind'])) && isElsewhere && pci.length + usb.length === 0;
}

function keysAt(patch: Patch, at: string[]): Patch[] {
  return listOf(valueAt(patch, [...at, 'keys'])).map(mapping);
}

function isInTpm(key: Patch): boolean {
  return 'tpm' in key;
}
