import { TABLE } from '@prox-ops/operations/methods/settings/table';
import { volumesInUse } from '@prox-ops/operations/preflight/rules/storage/volumesInUse';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { StorageSystem } from '@prox-ops/operations/storage/backend';
import { differencesOfKind } from '../../../config/planner/differences';
import type { PlannedNode } from '../rollPlan';

/** A volume of Talos that the stack file removes or renames, while a storage system has data in it. */
export function removedVolumes(
  planned: Pick<PlannedNode, 'name' | 'differences'>[],
  systems: StorageSystem[],
): Finding[] {
  return planned.flatMap(({ name, differences }) => {
    const removed = differencesOfKind(differences, 'setting').filter(
      ({ because }) => because === TABLE.removedMount.because,
    );
    return volumesInUse(
      name,
      removed.map((one) => one.name),
      systems,
    );
  });
}
