import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';
import type { StorageSystem } from '../../../storage/backend.js';
import { isOnDataDisk } from '../../../storage/dataDisk.js';

/** @param removed the documents that the stack file removes or renames, like `UserVolumeConfig data`. */
export function volumesInUse(node: string, removed: string[], systems: StorageSystem[]): Finding[] {
  return removed.flatMap((object) => {
    const path = `/var/mnt/${object.split(' ')[1] ?? ''}`;
    const copies = systems.flatMap((system) => system.copies(node));
    const inside = copies.filter(({ place }) => typeof place === 'object' && isOnDataDisk(place, { paths: [path] }));
    if (inside.length === 0) return [];
    return findingsAbout('node').blocker('volume-in-use', {
      node,
      object,
      message: `Pods on ${node} would lack the data of ${named(inside.map(({ volume }) => volume))}, because the stack file removes the ${object}, and Talos then unmounts ${path}.`,
      next: person('Put that document back into the stack file, or move or delete these volumes first.'),
    });
  });
}
