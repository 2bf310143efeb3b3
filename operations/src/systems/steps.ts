import type { EvacuationSteps, StorageSteps } from '../storageSteps/hooks.js';
import { linstorSteps } from './linstor/steps/index.js';
import { longhornSteps } from './longhorn/steps/index.js';

/** The storage systems that must be changed while a node leaves and joins, in the order in which that happens. */
export const STORAGE_STEPS: readonly StorageSteps[] = [linstorSteps, longhornSteps];

const EVACUATIONS = STORAGE_STEPS.flatMap(({ evacuation }) => evacuation ?? []);

/** The evacuations of all systems, as one step. */
export const evacuation: EvacuationSteps = {
  leave: async (step) => {
    for (const { leave } of EVACUATIONS) await leave(step);
  },
  join: async (step, pendingRestore) => {
    const result: Record<string, string> = {};
    for (const { join } of EVACUATIONS) Object.assign(result, await join(step, pendingRestore));
    return result;
  },
  undo: async (step) => {
    const states: string[] = [];
    for (const { undo } of EVACUATIONS) states.push(await undo(step));
    return states.join(', and ');
  },
};
