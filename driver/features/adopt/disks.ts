import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { optionFamily, SYSTEM_DISK } from '@prox-ops/operations/vmOptions/optionTable';
import { GIB } from '@prox-ops/operations/runtime/sizes';
import { DATA_DISK_KEY } from '@prox-ops/operations/clients/diskSlots';
import { fileIn, volumeOwnerId } from '@prox-ops/operations/clients/proxmox/drives';
import { named } from '@prox-ops/operations/runtime/words';
import type { Mapping } from '@prox-ops/operations/runtime/values';
import type { Findings } from './findings';
import type { Pair } from './pairing';
import { mainDocument, mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { nestedValue, asText } from './liveCluster';

function furtherDiskSlots(options: Pair['options']): string[] {
  return Object.keys(options).filter((key) => optionFamily(key) === 'diskN' && key !== SYSTEM_DISK);
}

/**
 * The system disk is the first disk of the boot order, and a replacement deletes it. But a VM also boots if a data disk comes
 * first, so Talos is asked which bus and size its system disk has.
 */
export async function checkSystemDisk(
  talos: Pick<TalosCli, 'specs' | 'volumes'>,
  { node: { name, address }, vm, options }: Pair,
  findings: Findings,
): Promise<void> {
  const others = furtherDiskSlots(options);
  if (others.length === 0) return;
  const [volumes, disks] = await Promise.all([talos.volumes(address), talos.specs(address, 'disks')]);
  const device = volumes.find(({ id }) => id === 'STATE')?.disk ?? '';
  const size = Math.ceil(Number(disks.find((disk) => disk['dev_path'] === device)?.['size']) / GIB);
  const fits = (option: string, key = option): boolean =>
    Number(options[option]?.['size']) === size && key.startsWith('virtio') === device.startsWith('/dev/vd');
  const [first, real] = [options[SYSTEM_DISK]?.['interface'], others.find((key) => fits(key))];
  if (real === undefined || fits(SYSTEM_DISK, first)) return;
  findings.problem(
    `A replacement of ${name} would delete the data on ${first}, because that disk comes first in the boot order, but Talos is on ` +
      `${real}. On ${vm.host}, run: qm set ${vm.vmId} --boot order=${real}`,
  );
}

/**
 * The slot of the VM's only further disk, if its machine configuration shows that it holds nothing but swap or EPHEMERAL.
 * In doubt it is a data disk, which is never deleted.
 */
export function scratchSlotOf({ options, documents }: Pick<Pair, 'options' | 'documents'>): string | undefined {
  const [slot = '', ...more] = furtherDiskSlots(options);
  const size = Number(options[slot]?.['size']);
  if (more.length > 0 || !DATA_DISK_KEY.test(slot) || !(size > 0)) return undefined;
  if (mappingsInList(nestedValue(mainDocument(documents), 'machine', 'disks')).length > 0) return undefined;
  const volumes = documents.filter((one) => /VolumeConfig$/.test(String(one['kind'])) && mayBeOnIt(one));
  return volumes.every(holdsNoData) && volumes.some(isOnIt) ? slot : undefined;
}

/** Another VM may own the disk so that it outlives the node's VM. But a new VM must not start with the old /var. */
export function noteForeignScratchDisks(pairs: Pair[], findings: Findings): void {
  const names = pairs.flatMap((pair) => {
    const slot = scratchSlotOf(pair);
    const owner = slot === undefined ? undefined : volumeOwnerId(fileIn(pair.vm.config[slot]));
    return owner === undefined || owner === pair.vm.vmId ? [] : pair.node.name;
  });
  if (names.length === 0) return;
  findings.differs(
    `${names.join(', ')}: vm.disks`,
    'a disk of another VM',
    'an empty scratch disk',
    'keep data in volumes, and delete the old disk after a replacement',
    `A new VM for ${named(names, Infinity)} gets an empty disk for EPHEMERAL (/var) or swap. The present disk belongs to ` +
      'another VM and is not deleted, but it is not attached again.',
  );
}

/** A volume without a selector is on the system disk, unless Talos discovers it. */
function mayBeOnIt(volume: Mapping): boolean {
  return 'discovery' in volume || ![undefined, 'system_disk'].includes(selectorOf(volume));
}

/** Any other selector may have put the volume on the system disk, while LINSTOR or Ceph uses the further one. */
function isOnIt(volume: Mapping): boolean {
  const selector = selectorOf(volume) ?? '';
  return /!\s*system_disk/.test(selector) && !selector.includes('||');
}

function holdsNoData({ kind, name }: Mapping): boolean {
  return kind === 'SwapVolumeConfig' || (kind === 'VolumeConfig' && name === 'EPHEMERAL');
}

function selectorOf(volume: Mapping): string | undefined {
  return asText(nestedValue(volume, 'provisioning', 'diskSelector', 'match'));
}
