import { KubernetesUnreachable } from '../clients/kubernetes.js';
import type { Session } from '../clients/session.js';
import { afterChange } from '../checks/workloads.js';
import { CHECKS, type HealthReport, ownFaults, healthText, passedText, checkContextOf } from '../checks/runner.js';
import { awaitLastingHealth } from '../checks/watch.js';
import { evacuation, STORAGE_STEPS } from '../systems/steps.js';
import { cordonedByUs } from '../cluster/nodes.js';
import { absentNodes, excusedNodes } from '../node/brokenNodes.js';
import { blame } from '../node/ownFault.js';
import { readNode, uncordon } from '../node/cordon.js';
import { drainNode } from '../drain/drain.js';
import { hasLeftEtcd, leaveEtcd, rejoinEtcd } from '../etcd/etcd.js';
import { restartStaleKubelets } from '../etcd/staleWatchers.js';
import { declaredByUs, removeOutOfServiceTaint } from '../drain/outOfService.js';
import { Downloads } from '../node/downloads.js';
import { joinReady } from './waitUntilReady.js';
import { fileSnapshot, isSavedAndDeleted, restoreSavedEtcd } from '../etcd/onlyControlPlane.js';
import { refuseImpossibleVm } from '../guards/possibleVm.js';
import { wayPastBrokenNodes } from './brokenOthers.js';
import { checkBeforeDelete } from './checkBeforeDelete.js';
import { restoreFirewallFirst, restoreMemberships } from '../vm/memberships.js';
import { waitUntilComplete } from '../storageSteps/keptStorage.js';
import { readStepCustody, restoreDataDisk, saveDataDisk, waitForData } from '../storageSteps/dataDisks.js';
import { ownChecksAfter } from '../checks/own/steps.js';
import { plannedVm, plannedVmOrFreeId } from '../vm/plannedVm.js';
import { afterBoot } from '../checks/earlyProbes.js';
import { probeAfterChange } from '../checks/outsideNames.js';
import { checkBeforeDrain } from './checkBeforeDrain.js';
import { forgetRemembered, type RecordOfGoneMachine } from './forgetOrphan.js';
import { forgetNode } from './removeNode.js';
import { restoreManualMetadata } from '../node/recreatedNode.js';
import { expectedBack, releaseWithRecord } from '../node/servedRecords.js';
import { keepHolding, restoreSettings } from '../storageSteps/storageSettings.js';
import { setTaints, type TaintedInputs } from '../node/taints.js';
import { ORPHAN_STEP } from '../lease/leaseDecision.js';
import {
  acquireLease,
  assertNotRestored,
  fenced,
  type HeldLease,
  ownRecord,
  recordProgress,
  releaseLease,
  requireLease,
} from '../lease/rolloutLease.js';
import { isDeferredToRun } from '../step/batch.js';
import type { LifecycleInputs, LifecycleStep, StepContext } from '../runtime/contract/contract.js';
import { nodeInRun, runContext } from '../runtime/contract/runContext.js';
import { stepError } from '../step/stepError.js';
import { entryOf, STEP, stepsFor, stepsOf } from '../runtime/contract/table.js';
import { LeaseLost, messageOf, onError } from '../runtime/errors.js';
import {
  afterCtrlC,
  openStep,
  OWN_RUN,
  realDeps,
  realReport,
  type Step,
  type StepDeps,
  type StepInputs,
  waitFor,
  withStepSettings,
} from '../step/step.js';
import { isTornDown } from '../runtime/contract/teardown.js';
import { FIX, type NextAction, proxOps } from '../runtime/findings/remedy.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { sentence } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { requirePermitted } from '../step/permitted.js';
import { effectsOf } from '../runtime/contract/nodeChange.js';
import { comparisonAfterChange } from '../checks/steadyCluster.js';

const refusal = refusalsAbout('health');

/** What a join found; plain JSON, stored with the resource. */
export type JoinResult = Record<string, string>;

/** What a caller gives a step instead of the usual context and dependencies. */
type Run = [ctx?: Partial<StepContext> | undefined, deps?: Partial<StepDeps> | undefined];

interface StepActions {
  leave: (step: Step, lease: HeldLease) => Promise<void>;
  /** `pendingRestore`: prox-ops took the node out of service, and it must be restored. */
  join: (step: Step, pendingRestore: boolean) => Promise<JoinResult>;
  /** Reverts what this step's own leave did before it failed. @returns the state after that, as a clause for the operator. */
  undo: (step: Step, lease: HeldLease) => string | Promise<string>;
}

const LEASE_HELD = 'the rollout lease is still held for this node, so no other node is changed';
const MACHINE_KEPT = 'its machine is kept as it is now';

/** Leaving runs from the top down, joining from the bottom up. */
const ACTIONS: Record<LifecycleStep, StepActions> = {
  [STEP.HealthGate]: {
    leave: checkBeforeDrain,
    join: checkHealthThenRelease,
    undo: async (step, { wasInService }) => {
      if (!wasInService) return LEASE_HELD;
      await restoreSettings(step);
      await releaseLease(step);
      return 'the node was not changed, and the rollout lease was released';
    },
  },
  [STEP.NodeDrain]: { leave: drainNode, join: uncordonAndRegister, undo: undoDrain },
  [STEP.LinstorEvacuation]: evacuation,
  [STEP.EtcdMembership]: {
    leave: checkThenLeaveEtcd,
    join: rejoinEtcd,
    undo: () => 'if its etcd member has left, it joins again when the node returns to service',
  },
  [STEP.NodeReady]: {
    leave: checkBeforeDelete,
    join: joinReady,
    undo: () => 'the VM still exists, and gets its HA and replication settings back when the node returns to service',
  },
};

/** After these steps of a join, storage systems and pods use the node's data disk. */
const USES_DATA = stepsFor('drain');

const AGAIN: NextAction = { fix: FIX, next: 'retry' };

/** What a step does, and how to revert it if it fails. */
interface Reversible<T> {
  act: () => Promise<T>;
  /** @returns the state after that, for the operator. */
  undo: () => string | Promise<string>;
  /** The remedy if the action fails without one. */
  next?: NextAction;
}

/** Runs one step of taking a node out of service. Safe to repeat. @throws StepError; then the VM must not be touched. */
export async function leave(stepName: LifecycleStep, inputs: StepInputs, ...run: Run): Promise<void> {
  const [ctx, deps] = run;
  if (skipsForDestroy(stepName, inputs, run)) {
    // The VM is deleted next, and its id may belong to another machine by now.
    if (stepName === STEP.NodeReady && !inputs.node.metal) await prepareDestroy(inputs, run);
    return;
  }
  const current = withStepSettings(inputs, deps?.env ?? process.env);
  if (await isSavedAndDeleted(current, { ...realDeps, ...deps }))
    return reportTo(ctx)({
      node: inputs.node.name,
      step: entryOf(stepName).leaving,
      text: 'skipped, its VM was deleted and its etcd is saved',
    });
  await withStepError(entryOf(stepName).leaving, inputs, run, { fix: FIX, or: 'abort' }, async (opened) => {
    const { change } = opened.ctx;
    requirePermitted(opened, effectsOf(change).harm);
    const step = { ...opened, ...(await readStepCustody(opened)) };
    await assertNotRestored(step);
    const lease = await acquireLease(step);
    let steps = [ACTIONS[lease.wasInService ? STEP.HealthGate : stepName]];
    const act = async (): Promise<void> => {
      const wantsNewVm = change.action === 'replace' && (change.isRequested ?? isRequestedInRun(step));
      if (wantsNewVm && !lease.progress.wantsNewVm) await recordProgress(step, { wantsNewVm });
      await forgetFault(step, lease);
      if (lease.wasInService) steps = await stepsUpTo(step, stepName);
      for (const { leave: next } of steps) await next(step, lease);
    };
    return { act, undo: () => undoAll(steps, step, lease) };
  });
}

function isRequestedInRun({ node, deps }: Step): boolean {
  const { change } = nodeInRun(node.name, deps.env);
  return change !== undefined && 'isRequested' in change && change.isRequested;
}

/** The last check comes too late for a control plane: once it has left etcd, it returns only with a reboot or a new VM. */
async function checkThenLeaveEtcd(step: Step): Promise<void> {
  if (step.node.role === 'controlplane' && (await plannedVm(step))) await refuseImpossibleVm(step);
  await leaveEtcd(step);
}

/**
 * Usually the first step takes the lease. A later step finds it free when the node never finished its join, or when the
 * node was restored after the first step ran. Then all earlier steps run again before this one.
 */
async function stepsUpTo(step: Step, stepName: LifecycleStep): Promise<StepActions[]> {
  const names = stepsOf(step.node.role);
  const due = names.slice(0, names.indexOf(stepName) + 1);
  const registered = (await readNode(step)) !== undefined;
  return due.map((name) =>
    name === STEP.HealthGate && !registered
      ? { ...ACTIONS[STEP.HealthGate], leave: () => Promise.resolve() }
      : ACTIONS[name],
  );
}

async function undoAll(steps: StepActions[], step: Step, lease: HeldLease): Promise<string> {
  const undone: string[] = [];
  for (const { undo } of [...steps].reverse()) undone.push(await undo(step, lease));
  return [...new Set(undone)].map(sentence).join(' ');
}

/** Runs one step of returning a node to service. A node that never left needs no restore. @throws StepError. */
export async function join(
  stepName: LifecycleStep,
  inputs: StepInputs | LifecycleInputs,
  ...run: Run
): Promise<JoinResult> {
  if (stepName === STEP.NodeReady) {
    const [ctx, deps] = run;
    const current = withStepSettings(inputs, deps?.env ?? process.env);
    await restoreSavedEtcd(current, { ...ctx, report: reportTo(ctx) }, { ...realDeps, ...deps });
  }
  return withStepError(entryOf(stepName).joining, inputs, run, AGAIN, async (step) => {
    const pendingRestore = await isPendingRestore(step);
    if (!pendingRestore) return { act: () => ACTIONS[stepName].join(step, false), undo: () => MACHINE_KEPT };
    const lease = await acquireLease(step);
    const { progress } = lease;
    const act = async (): Promise<JoinResult> => {
      await forgetFault(step, lease);
      // It has its new VM, or returns with its old one because the user has aborted.
      if (progress.wantsNewVm) await recordProgress(step, { wantsNewVm: false });
      if (stepName === STEP.NodeReady) await restoreFirewallFirst(step, progress.memberships);
      const boots = await restoreDataDisk(step, progress);
      if (isDeferredToRun(step, stepName)) {
        step.report('this follows later in the run, one node at a time');
        return { run: 'left to the run' };
      }
      if (USES_DATA.includes(stepName)) {
        await waitForData(step, boots);
        await keepHolding(step);
      }
      return ACTIONS[stepName].join(step, true);
    };
    return { act, undo: () => LEASE_HELD, next: { fix: FIX } };
  });
}

/** A fault counts only for the attempt that has found it. Otherwise any later failure would roll the node back. */
async function forgetFault(step: Step, { progress }: HeldLease): Promise<void> {
  if (progress.fault) await recordProgress(step, { fault: '' });
}

/** Gives a worker the taints of its inputs, and removes those of earlier inputs. @throws StepError. */
export async function taint(inputs: TaintedInputs, ...run: Run): Promise<void> {
  const act = ({ session, node }: Step): Promise<void> => setTaints(session.kubernetes, node.name, inputs.taints ?? []);
  await withStepError('taints', inputs, run, AGAIN, (step) => ({ act: () => act(step), undo: notBegun }));
}

/** Runs an extra step on a node that is out of service, under its lease. @throws StepError. */
export async function continueStep<T>(
  name: string,
  inputs: StepInputs,
  act: (step: Step) => Promise<T>,
  ...run: Run
): Promise<T> {
  return withStepError(name, inputs, run, { fix: FIX, which: 'continues at this step' }, async (step) => {
    await assertNotRestored(step);
    await acquireLease(step);
    return { act: () => act(step), undo: () => LEASE_HELD };
  });
}

/** Runs an extra step that needs no Kubernetes API, and so no lease. @throws StepError. */
export function stepWithoutLease<T>(
  name: string,
  inputs: StepInputs,
  act: (step: Step) => Promise<T>,
  ...run: Run
): Promise<T> {
  const undo = (): string => 'the rollout lease is unchanged';
  return withStepError(name, inputs, run, AGAIN, (step) => ({ act: () => act(step), undo }));
}

/**
 * Removes a node from the cluster after it was removed from the program and its VM is gone. Safe to repeat. @throws
 * StepError.
 */
export async function removeNode(inputs: StepInputs, ...run: Run): Promise<void> {
  if (skipsForDestroy('remove', inputs, run)) return;
  const undo = (): string => 'what was already removed stays removed';
  await withStepError('remove', inputs, run, AGAIN, (step) => ({ act: () => forgetNode(step), undo }));
}

/**
 * Removes the cluster's records of a machine that no longer exists and that no stack file names, under the rollout
 * lease. The caller has proved that no host has the machine. Safe to repeat. @throws StepError.
 */
export async function forgetOrphan(
  inputs: StepInputs,
  remembered: RecordOfGoneMachine,
  ...[ctx, deps]: Run
): Promise<void> {
  await withStepError(ORPHAN_STEP, inputs, [ctx, { ...OWN_RUN, ...deps }], AGAIN, async (step) => {
    const { wasInService } = await acquireLease(step);
    const act = async (): Promise<void> => {
      await forgetRemembered(step, remembered);
      await releaseLease(step);
    };
    const undo = async (): Promise<string> => {
      if (wasInService) await releaseLease(step);
      return wasInService ? 'the rollout lease was released' : 'the rollout lease is still held for this machine';
    };
    return { act, undo };
  });
}

/** Releases the lease after `forgetOrphan` was killed between its last removal and the release. @throws StepError. */
export async function releaseOrphanLease(inputs: StepInputs, ...[ctx, deps]: Run): Promise<void> {
  await continueStep(ORPHAN_STEP, inputs, releaseLease, ctx, { ...OWN_RUN, ...deps });
}

/** Runs an action, and its undo if it fails. @throws StepError. */
async function withStepError<T>(
  name: string,
  inputs: StepInputs,
  run: Run,
  next: NextAction,
  begin: (step: Step) => Reversible<T> | Promise<Reversible<T>>,
): Promise<T> {
  const step = await openStep(name, inputs, ...run);
  let begun: Reversible<T> | undefined;
  try {
    begun = await begin(step);
    return await begun.act();
  } catch (error) {
    throw stepError(step, error, await runUndo(error, begun?.undo ?? notBegun), begun?.next ?? next);
  }
}

async function runUndo(error: unknown, undo: Reversible<unknown>['undo']): Promise<string> {
  // Another run may hold the lease now. An undo would interfere with it.
  if (error instanceof LeaseLost) return 'nothing was undone, because this run no longer holds the rollout lease';
  try {
    return await undo();
  } catch (trouble) {
    return `the step could not be undone either: ${messageOf(trouble)}`;
  }
}

/** The destroy of a whole cluster skips the leave steps. */
function skipsForDestroy(name: string, inputs: StepInputs, [ctx, deps]: Run): boolean {
  const { clusterName } = inputs.access;
  if (!isTornDown(clusterName, deps?.env ?? process.env, deps?.processes)) return false;
  reportTo(ctx)({ node: inputs.node.name, step: name, text: `skipped, cluster ${clusterName} is being destroyed` });
  return true;
}

function reportTo(ctx: Partial<StepContext> | undefined): StepContext['report'] {
  return ctx?.report ?? realReport;
}

/** Asks only Proxmox: during a destroy the rest of the cluster may be down. @throws StepError. */
async function prepareDestroy(inputs: StepInputs, [ctx, deps]: Run): Promise<void> {
  const { proxmox } = { ...realDeps, ...deps };
  const connect: StepDeps['connect'] = (access) => Promise.resolve({ proxmox: proxmox(access) } as Session);
  const own = { ...ctx, command: 'destroy' };
  const check = async (step: Step): Promise<void> => {
    const { host } = step.node;
    if ((await step.session.proxmox.hostState(host)) !== 'online')
      step.report(`skipped: ${host} does not answer, so it cannot delete the VM either`);
    else if (await plannedVmOrFreeId(step)) await saveDataDisk(step);
  };
  await withStepError(entryOf(STEP.NodeReady).leaving, inputs, [own, { ...deps, connect }], AGAIN, (step) => ({
    act: () => check(step),
    undo: () => MACHINE_KEPT,
  }));
}

/**
 * Whether prox-ops took this node out of service. During a first build the Kubernetes API does not answer yet, so this
 * waits for it: an API that does not answer must not count as "never left".
 */
async function isPendingRestore(step: Step): Promise<boolean> {
  const isPending = async (): Promise<PollResult<boolean>> => ({ done: (await ownRecord(step)) !== undefined });
  const wait = onError([KubernetesUnreachable], () => ({ waiting: 'the Kubernetes API does not answer yet' }));
  return waitFor(step, { timeout: step.settings.nodeReadyTimeout, look: () => isPending().catch(wait) });
}

async function checkHealthThenRelease(step: Step, pendingRestore: boolean): Promise<JoinResult> {
  if (!pendingRestore) {
    step.report('the node was not out of service, so there is no lease to release');
    for (const system of STORAGE_STEPS) await system.afterFirstJoin?.(step);
    return { checks: 'not due' };
  }
  await restoreAbandonedSteps(step);
  for (const system of STORAGE_STEPS) await system.afterReturn?.(step);
  const copied = await waitUntilComplete(step);
  await restoreSettings(step);
  const { settings, ctx } = step;
  const { before: baseline, namePaths } = (await ownRecord(step)) ?? {};
  const probe = probeAfterChange(step, namePaths, { occasion: await afterBoot(step) });
  const away = await absentNodes(step);
  const context = { ...checkContextOf(step), probe, away, excused: await excusedNodes(step) };
  const comparison = await comparisonAfterChange(step);
  const checks = afterChange(CHECKS, await expectedBack(step), comparison);
  const { watch = { seconds: runContext(step.deps.env).update?.watch ?? 0 }, signal } = ctx;
  const options = { checks, signal, report: step.report, baseline, node: step.node.name, watch };
  const downloads = new Downloads(step, settings.healthTimeout / settings.healthTries);
  const waiting = { left: () => downloads.left(), onRecovering: afterCtrlC(step) };
  const health = await awaitLastingHealth(context, { ...options, ...waiting, write: (act) => fenced(step, act) });
  if (!health.ok) await unhealthy(step, health);
  step.report(passedText(health));
  await ownChecksAfter(step);
  await fileSnapshot(step.inputs, step.ctx.clock);
  // The kubelet may have registered a deleted Node during the checks, and the record ends with the lease.
  await restoreManualMetadata(step);
  await releaseWithRecord(step, 'healthy', comparison?.lastReading);
  return { checks: `${health.passed}/${health.total}`, ...(copied > 0 && { copied: String(copied) }) };
}

/** A node that is healthy itself is not rolled back. @throws Refusal. */
async function unhealthy(step: Step, health: HealthReport): Promise<never> {
  const { node, settings } = step;
  const fault = ownFaults(health, node.name);
  const failed = health.checks.flatMap(({ id, result }) => (result.outcome === 'fail' ? [{ id, ...result }] : []));
  // A problem of its etcd member has no `node`, and only names it.
  const ofNodes = failed.flatMap(({ id, problems = [] }) => (id === 'nodes' ? problems : []));
  const isNamed = ofNodes.some(({ found = '' }) => found.split(/[\s:,]/).includes(node.name));
  // The new release may be why a workload is not back, but nothing shows that. Only `blame` offers a rollback.
  const isCleared = fault === '' && !isNamed && !failed.some(({ id }) => id === 'workloads');
  const subjects = failed.flatMap(({ problems = [] }) => problems.flatMap(({ acceptedAs }) => acceptedAs ?? []));
  const message = `The cluster was still not healthy after ${settings.healthTimeout} s (rollout.healthTimeout). ${healthText(health)}`;
  const remedy: NextAction = {
    fix: FIX,
    ...(isCleared && { note: `${node.name} itself is healthy, so do not roll it back` }),
    ...(await wayPastBrokenNodes(step, subjects)),
  };
  const failure = refusal('health-check-fails', { ...aboutNode(node.name), message, remedy });
  throw fault === ''
    ? failure
    : await blame(
        step,
        failure,
        fault,
        failed.flatMap(({ problems = [] }) => problems.filter((one) => one.node === node.name)),
      );
}

/**
 * A leave step that was killed has undone nothing. The engine believes that its resource was never deleted, so it does
 * not run the matching join. This restores what is left of it before the lease is released, in the order of the joins.
 */
async function restoreAbandonedSteps(step: Step): Promise<void> {
  const { progress } = await requireLease(step);
  if (progress.evacuated) await evacuation.join(step, true);
  if (await hasLeftEtcd(step)) {
    // The machine will reboot. The node was uncordoned before, so pods may run on it again.
    await drainNode(step);
    await rejoinEtcd(step, true);
  }
  await uncordonIfOurs(step, true);
}

async function uncordonAndRegister(step: Step, pendingRestore: boolean): Promise<JoinResult> {
  // After a killed evacuation, the engine skips its join. A pod could not attach a volume on a node that is still closed.
  if (pendingRestore) await evacuation.undo(step);
  const result = await uncordonIfOurs(step, pendingRestore);
  if (!pendingRestore) return result;
  await restoreMemberships(step);
  await restartStaleKubelets(step);
  return result;
}

/** Our mark on the node proves that prox-ops cordoned it, even when the lease was deleted since. */
async function uncordonIfOurs(step: Step, pendingRestore: boolean): Promise<JoinResult> {
  if (pendingRestore) await restoreManualMetadata(step);
  const node = await readNode(step);
  if (!node || !(cordonedByUs(node) || declaredByUs(node))) return { node: 'not cordoned by prox-ops' };
  if (!pendingRestore) await acquireLease(step);
  await removeOutOfServiceTaint(step, node);
  const done = await uncordon(step);
  step.report(done);
  return { node: done };
}

async function undoDrain(step: Step): Promise<string> {
  const node = await readNode(step);
  if (node) await removeOutOfServiceTaint(step, node);
  return uncordon(step);
}

/** Earlier steps may have drained the node, or removed its etcd member. */
function notBegun(): string {
  return `nothing was changed by this step. Run ${proxOps('status')} to see whether a node is out of service`;
}
