import { parseKustomizations } from '../../../config/values/kustomizations';
import { connectKubernetes } from '../../engine/access/access';
import { reconcile } from '../../engine/repairs/reconcile';
import { isNeeded } from '../../engine/vms/interruptedCreations';
import { neededBy, templateIdsIn } from '../common/prepare';
import { notConfirmed } from '../../run/exit';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { FluxSuspension } from '../cluster/fluxSuspension';
import { updateDigest } from '../common/lastUpdate';
import { finishLateJoins } from '../common/lateJoins';
import { leaseIn } from '../common/lease';
import { interruptedSettings, revertInterrupted } from '../methods/nodesInProgress';
import { stoppedBy } from '../common/outcome';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import {
  type CheckedPass,
  type End,
  exit,
  isConfirmed,
  onlyRestores,
  type Pass,
  planAgain,
  type PlannedPass,
} from './attempt';
import { EMPTY_PLAN } from '../../plan/rollPlan';

// The phases of `roll` that clean up after an earlier run. What they change outdates the plan, so a new one follows.

export async function revertSettings(pass: Pass): Promise<Pass | End> {
  const { attempt, context, basis } = pass;
  const [{ session, request }, { config }] = [attempt, context];
  const toRevert = interruptedSettings(session, leaseIn(context));
  if (toRevert.length === 0) return pass;
  if (!(await isConfirmed(attempt, { ...EMPTY_PLAN, takenBack: toRevert })))
    return exit(stoppedBy(notConfirmed(), session.log));
  const flux = new FluxSuspension(await connectKubernetes(session.stack, config), session);
  try {
    // The way back may drain the node again.
    await flux.suspend(parseKustomizations(request.suspendFlux ?? config.rollout.suspendFlux));
    await revertInterrupted(session, toRevert, basis);
  } catch (error) {
    return exit(stoppedBy(error, session.log));
  } finally {
    await cleanUpAfterCrash(session, config);
  }
  return planAgain(attempt);
}

/** A node that turns out to have joined is planned again, like any other. */
export async function recordLateJoins(pass: PlannedPass): Promise<PlannedPass | End> {
  const { attempt, context, plan } = pass;
  return (await finishLateJoins(attempt.session, context.state, plan.deletions)) ? planAgain(attempt) : pass;
}

/**
 * While a node is out of service, the rollout removes a template whose creation was interrupted only when it is due. A run that only
 * restores leaves out all templates that its nodes do not need.
 */
export function withDueTemplates(pass: PlannedPass): PlannedPass {
  const { attempt, context, inProgress, plan } = pass;
  if (inProgress.length === 0) return pass;
  const part = onlyRestores(attempt)
    ? { prepare: neededBy(context.config, plan.prepare, plan.nodes), remaining: [] }
    : undefined;
  const interruptedVms = context.interruptedVms.filter(({ vm }) => isNeeded(vm, part && templateIdsIn(part.prepare)));
  const removed = interruptedVms.flatMap(({ vm }) => (vm.kind === 'template' ? vmText(vm) : []));
  return { ...pass, context: { ...context, interruptedVms }, plan: { ...plan, ...part, removed } };
}

/** VMs whose creation was interrupted are part of what the user confirms. */
export async function removeInterruptedVms(pass: CheckedPass): Promise<CheckedPass | End> {
  const { attempt, interruptedVms, inProgress, previewed, digests, plan, report } = pass;
  if (interruptedVms.length === 0) return pass;
  const { session, request, confirmed } = attempt;
  const removed = [...interruptedVms.map(({ vm }) => vmText(vm)), ...plan.removed];
  if (!(await isConfirmed(attempt, { ...plan, removed }, report))) return exit(stoppedBy(notConfirmed(), session.log));
  for (const { vm } of interruptedVms) session.log.progress(`removing the half created VM ${vm.vmId}`, vm.name);
  // If the state never had these VMs, their removal does not change the preview, and the node need not wait for another one.
  const known = { previewed, digest: await updateDigest({ ...session, ...digests }), replace: request.replace };
  await reconcile({ ...session, neededTemplates: inProgress.length > 0 ? [] : undefined });
  session.log.noteChange();
  return planAgain({ ...attempt, known, confirmed: [...confirmed, plan] });
}
