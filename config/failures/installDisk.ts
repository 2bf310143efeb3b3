import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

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
