import { once } from 'es-toolkit/function/once';
import { waitForFlux, healthBeforeDrain, keepBaseline } from '../checks/healthBeforeDrain.js';
import { recordNamePaths } from '../checks/outsideNames.js';
import { ownChecksBefore } from '../checks/own/steps.js';
import { checkContextOf } from '../checks/runner.js';
import { type HeldLease, recordProgress } from '../lease/rolloutLease.js';
import { recordFailures } from '../node/earlierFailures.js';
import { recordManualMetadata } from '../node/recreatedNode.js';
import { recordServed } from '../node/servedRecords.js';
import type { Step } from '../step/step.js';
import { prepareAbsence } from '../storageSteps/keptStorage.js';
import { announceNextId } from '../vm/otherId.js';
import { plannedVmOrFreeId } from '../vm/plannedVm.js';
import { waitForVmLock } from '../vm/vmLock.js';
import { askBeforeNode } from '../guards/beforeNode.js';
import type { LeavingNode } from '../guards/rule.js';
import { storageIn } from '../storageSteps/stepStorage.js';
import { isDrained } from '../runtime/contract/nodeChange.js';
import { waitForSteadyCluster } from '../checks/steadyCluster.js';

/** Seconds for a storage system to answer. Short, because no drain has moved its controller yet. */
const STORAGE_ANSWERS = 10;

/**
 * The first step of a node: waits for what passes, asks the rules, and records what must be true again after its return.
 * @throws Refusal.
 */
export async function checkBeforeDrain(step: Step, lease: HeldLease): Promise<void> {
  const { ctx } = step;
  // First, because these may take long: everything else must be true right before the drain.
  if (lease.wasInService) await recordNamePaths(step);
  if (isDrained(ctx.change)) await waitForVmLock(step);
  if (lease.wasInService) await ownChecksBefore(step);
  const failedFlux = await waitForFlux(step, lease);
  const { view, baseline } = await waitForSteadyCluster(step, lease);

  const leaving: LeavingNode = {
    lease,
    hasVm: await plannedVmOrFreeId(step),
    view,
    health: once(() => healthBeforeDrain(checkContextOf(step), view, failedFlux)),
    storage: once(() => storageIn(step, view, STORAGE_ANSWERS)),
  };
  await askBeforeNode(step, leaving);

  await announceNextId(step);
  await prepareAbsence(step, lease.wasInService);
  await keepBaseline(step, lease, await leaving.health());
  if (!(await recordServed(step, lease, await view.nodes(), baseline))) {
    // What it has waited for is in that baseline.
    if (lease.wasInService) await recordProgress(step, { before: {} });
    return checkBeforeDrain(step, lease);
  }
  await recordManualMetadata(step);
  if (lease.wasInService) await recordFailures(step, view, leaving.hasVm);
  step.report('all checks passed');
}
