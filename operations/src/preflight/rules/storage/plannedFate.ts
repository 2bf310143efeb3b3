import { diskFate, isKeptFate } from '../../../dataDisk/fate.js';
import type { DiskFate, PlannedDisk } from '../../../runtime/contract/diskTerms.js';
import { type WithAction, effectsOf } from '../../../runtime/contract/nodeChange.js';

type PlannedChange = WithAction & { dataDisk?: PlannedDisk };

/** What a change of the plan does to the node's data disk. */
export function plannedFate(planned: PlannedChange): DiskFate {
  const { custody = 'none', change = 'drop' } = planned.dataDisk ?? {};
  return diskFate(custody, effectsOf(planned).vm === 'kept' ? 'keep VM' : change);
}

/** Whether the node returns with the data on its data disk. */
export function planKeepsDisk(planned: PlannedChange): boolean {
  return isKeptFate(plannedFate(planned));
}
