import type { StorageSteps } from '../../../storageSteps/hooks.js';
import { guardedLinstor } from '../controller.js';
import { evacuateNode } from './evacuate.js';
import { forgetSatellite, refuseLastCopies, refuseReplicas } from './forgetSatellite.js';
import { rejoinLinstor, undoEvacuation } from './join.js';

export const linstorSteps: StorageSteps = {
  evacuation: { leave: evacuateNode, join: rejoinLinstor, undo: undoEvacuation },
  beforeForgettingMachine: async (step) => {
    const linstor = guardedLinstor(step);
    if (linstor) await refuseReplicas(step, linstor);
  },
  forgetNode: forgetSatellite,
  orphan: { what: 'LINSTOR node', forget: (step) => forgetSatellite(step, refuseLastCopies) },
};
