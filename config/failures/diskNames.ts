import { busOf } from '@prox-ops/operations/clients/diskSlots';
import { withoutDecrypted } from '../reading/sops';
import { listOf, valueAt } from '../reading/values';
import { systemDiskSlot } from '../nodes/vmArguments';
import { textsIn, type Failure, type Machine } from './machine';

/** A whole name of the kernel, as a device or in the quotes of a selector. */
const KERNEL_NAME = /(?<=^|['"])(\/dev\/|(?<=dev_path\.\w+\(['"]))([sv]d[a-z]+|nvme\d+n\d+)(?=$|['"])/;

/** Linux names disks in the order in which they answer. That usually works, so this is only a warning. */
export function disksByName({ node, documents, setting, placeOf }: Machine): Failure[] {
  const selectors = documents.map((document) => valueAt(document, ['provisioning', 'diskSelector', 'match']));
  const devices = listOf(setting('machine.disks')).map((disk) => valueAt(disk, ['device']));
  return textsIn([...selectors, ...devices]).flatMap((text): Failure[] => {
    const [name] = KERNEL_NAME.exec(text) ?? [];
    if (name === undefined) return [];
    const found = withoutDecrypted(name);
    // On the VirtIO bus, the system disk is vda.
    const letters = systemDiskSlot(node.vm) === 'scsi0' ? 'bcdefgh' : 'abcdefg';
    const slot = node.dataDisks[letters.indexOf(/sd(.)$/.exec(name)?.[1] ?? '?')]?.slot;
    const remedy =
      node.metal || devices.includes(text) || slot === undefined || busOf(slot) !== 'scsi'
        ? 'Use its link in /dev/disk/by-id, which talosctl get disks -o yaml shows.'
        : `Select the data disk by its link: disk.symlinks.exists(link, link.endsWith('_data${slot > 1 ? slot : ''}') || link.endsWith('-scsi${slot}'))`;
    const message = (nodes: string): string =>
      `Talos may take the wrong disk or none on ${nodes}, because Linux can give the name ${found} to another disk at each boot.`;
    const at = placeOf(JSON.stringify(text), devices.includes(text) ? 'machine.disks' : 'provisioning');
    return [{ certain: 'never', at, expected: 'a stable link to the disk', found, message, remedy }];
  });
}
