import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { optionFamily, SYSTEM_DISK } from '@prox-ops/operations/vmOptions/optionTable';
import { GIB } from '@prox-ops/operations/runtime/sizes';
import type { Findings } from './findings';
import type { Pair } from './pairing';

/**
 * The system disk is the first disk of the boot order, and a replacement deletes it. But a VM also boots if a data disk comes
 * first, so Talos is asked which bus and size its system disk has.
 */
export async function checkSystemDisk(
  talos: Pick<TalosCli, 'specs' | 'volumes'>,
  { node: { name, address }, vm, options }: Pair,
  findings: Findings,
): Promise<void> {
  const others = Object.keys(options).filter((key) => optionFamily(key) === 'diskN' && key !== SYSTEM_DISK);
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
