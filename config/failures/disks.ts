import { busOf, keyOf } from '@prox-ops/operations/clients/diskSlots';
import { withoutDecrypted } from '../reading/sops';
import { listOf, textsIn, valueAt } from '../reading/values';
import { linkSelector } from '../nodes/placement';
import { scratchDisksOf } from '../nodes/scratchDisks';
import { systemDiskSlot } from '../nodes/vmArguments';
import type { NodePlan } from '../plan';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** A whole name of the kernel, as a device or in the quotes of a selector. */
const KERNEL_NAME = /(?<=^|['"])(\/dev\/|(?<=dev_path\.\w+\(['"]))([sv]d[a-z]+|nvme\d+n\d+)(?=$|['"])/;

const BY_LINK = 'Use its link in /dev/disk/by-id, which talosctl get disks -o yaml shows.';

/** Linux names disks in the order in which they answer. That usually works, so this is only a warning. */
export function disksByName({ node, documents, setting, placeOf }: PatchedMachine): Problem[] {
  const selectors = documents.map((document) => valueAt(document, ['provisioning', 'diskSelector', 'match']));
  const devices = listOf(setting('machine.disks')).map((disk) => valueAt(disk, ['device']));
  return textsIn([...selectors, ...devices]).flatMap((text): Problem[] => {
    const [name, , short = ''] = KERNEL_NAME.exec(text) ?? [];
    if (name === undefined) return [];
    const found = withoutDecrypted(name);
    const disks = node.metal ? [] : usualNames(node);
    const usual = disks.find((disk) => disk.name === short);
    const isAbsent = !usual && !node.metal && node.pci.length + node.usb.length === 0;
    // The name comes from a machine with another bus, where the disks had the same order.
    const meant = isAbsent ? disks['abcdefgh'.indexOf(/^[sv]d(.)$/.exec(short)?.[1] ?? '?')] : usual;
    const cause = isAbsent
      ? `the VM has no disk named ${found}, only ${disks.map((disk) => `/dev/${disk.name}`).join(', ')}`
      : `Linux can give the name ${found} to another disk at each boot`;
    const message = (nodes: string): string => `Talos may take the wrong disk or none on ${nodes}, because ${cause}.`;
    const remedy = meant && !devices.includes(text) ? selectorAdvice(node, meant.slot) : BY_LINK;
    const at = placeOf(JSON.stringify(text), devices.includes(text) ? 'machine.disks' : 'provisioning');
    return [new Problem(at, 'a stable link to the disk', found, message, { remedy })];
  });
}

/** The disks of a VM, if they answer in the order of their slots. The system disk comes first, and has no `slot`. */
function usualNames(node: NodePlan): { name: string; slot: number | undefined }[] {
  const slots = [...node.dataDisks, ...scratchDisksOf(node)].map(({ slot }) => slot).sort((one, other) => one - other);
  const buses = [systemDiskSlot(node.vm), ...slots.map(busOf)];
  const prefixes = buses.map((bus) => (bus.startsWith('virtio') ? 'vd' : 'sd'));
  return prefixes.map((prefix, index) => {
    const earlier = prefixes.slice(0, index).filter((other) => other === prefix).length;
    return { name: `${prefix}${(10 + earlier).toString(36)}`, slot: slots[index - 1] };
  });
}

function selectorAdvice({ dataDisks, vm }: NodePlan, slot: number | undefined): string {
  if (slot === undefined) return 'In a selector, the system disk is called system_disk.';
  const hasUsualLink = dataDisks.some((disk) => disk.slot === slot) && !vm.disks?.[keyOf({ slot })]?.serial;
  return hasUsualLink ? `Select the data disk by its link: ${linkSelector(slot)}` : BY_LINK;
}

const SELECTOR = 'machine.install.diskSelector';

/** Talos prefers the selector to the disk's name. It installs only on a machine that has no Talos yet. */
export function twoInstallDisks({ node: { metal }, setting, placeOf }: PatchedMachine): Problem[] {
  if (metal?.installDisk === undefined || setting(SELECTOR) === undefined) return [];
  return [
    new Problem(
      placeOf('diskSelector', 'machine.install'),
      `no ${SELECTOR} next to metal.installDisk`,
      'both',
      (nodes) =>
        `An installation on ${nodes} would erase the disk that ${SELECTOR} finds, and not ${metal.installDisk} (metal.installDisk).`,
      {
        certain: 'unless it has booted',
        remedy:
          'Remove the selector from the patch, and set metal.installDisk to the link of that disk in /dev/disk/by-id.',
      },
    ),
  ];
}
