import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { NodeTarget, StepChange } from '@prox-ops/operations/runtime/contract/contract';
import { runContext, runEnvironment, mergedContext } from '@prox-ops/operations/runtime/contract/runContext';
import { STEP } from '@prox-ops/operations/runtime/contract/table';
import { provideHolders } from '@prox-ops/operations/storageSteps/dataDisks';
import { refuseAbsentDevices } from '@prox-ops/operations/preflight/rules/proxmox/hostDevices';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { StepError } from '@prox-ops/operations/runtime/findings/refusal';
import { findNodeVm } from '@prox-ops/operations/deletion/nodeVm';
import { proxmoxOf } from '../../engine/access/clients';
import { reconcile } from '../../engine/repairs/reconcile';
import { ownerIn } from '../../engine/state/owner';
import { stackConfig } from '../../stack/stackFile';
import { type NodePlan, planCluster, targetOf } from '../../../config/plan';
import { vmNeedsOf, vmHardware } from '../../../config/machines/vmHardware';
import { DATA_DISK_TYPE, type StackState } from '../../engine/state/state';
import { recordLeft } from '../../engine/repairs/repairs';
import { ExitCode, failAs } from '../../run/exit';
import type { PlannedNode } from '../../plan/rollPlan';
import type { PhaseTracker } from '../node/phaseTracker';
import { stepOptions } from '../node/procedureRun';
import type { NodeStage } from '../node/stage';
import { inputsFromState, nodeInputs, readStage } from '../node/runningNode';
import type { Run } from '../common/run';
import { plannedFate } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import { repeatLeave } from '@prox-ops/operations/lifecycle/interrupted';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

/*
 * The engine runs a leave step when it deletes that step's resource, so it runs each one only once. After an interrupted
 * update, the node may have pods, data and an etcd member again, and the next update would delete its VM unguarded. So the
 * driver first runs the steps that the engine will skip.
 */

/** Call before an update that replaces a VM. @throws StepError when the VM must not be deleted now. */
export async function repeatLeftSteps(run: Run, change: PlannedNode, tracker: PhaseTracker): Promise<void> {
  const { stack, log } = run;
  const found = await readStage(stack, change.name);
  const { name, stage, state, leftSteps, configuration } = found;
  if (leftSteps.length === 0) return;
  const { config, inputs, planned } = await nodeInputs(stack, name, state);
  const node = ownerOfVm(found) ?? inputs.node;
  // The steps allow what only a run may do if they find its settings in their environment, as they do in an update.
  const options = stepOptions(run, name, tracker);
  const context = runEnvironment(
    mergedContext(runContext(options.deps?.env), { update: { steps: { settings: inputs.settings } } }),
  );
  const deps = { ...options.deps, env: { ...options.deps?.env, ...context } };
  const steps = new NodeSteps({ ...inputs, node }, { ...options, deps });

  const [successor, fate] = [targetOf(planned), plannedFate(change)];
  if (state.hasVm(name)) {
    // The update would do both before its first leave step.
    if (fate === 'follows') await provideMissingHolders(steps, state, planned);
    const devices = plannedOptions(vmHardware(config, planned));
    await steps.withoutLease('preflight', (step) => refuseAbsentDevices({ ...step, node: successor }, devices));
  }
  const hadDataDisk = state.ofNode(name).some(({ type }) => type === DATA_DISK_TYPE);
  const wantsDataDisk = hadDataDisk && planned.dataDisks.length > 0 && node.host === planned.host;
  const needs = vmNeedsOf(config, planned);
  const next = { node: successor, wantsDataDisk, needs };
  await steps.leave(leftSteps, { action: 'replace', next, plannedFate: fate, forgetsTakenId: true });

  // If the VM was deleted without the engine, the state still has its configuration. The next VM must get that again.
  const wasDeletedManually = stage === 'vmGone' && !configuration?.pendingReplacement;
  if (wasDeletedManually && leftSteps.includes(STEP.NodeReady))
    await recordLeft(stack, name, { report: log.reconciled });
}

/** Call before the update that removes or finishes a node. @throws CommandError when the node must not leave now. */
export async function repeatAllSteps(run: Run, change: PlannedNode): Promise<void> {
  const { stack, log, signal } = run;
  const { name, stage, state, identity } = await readStage(stack, change.name);
  if (!identity) return;
  const leaveAll = async (successor?: NodeTarget): Promise<void> => {
    const inputs = await inputsFromState(stack, state, identity);
    await repeatLeave(inputs, withoutEngine(change, successor), stepOptions(run, name)).catch(
      failAs([StepError], ExitCode.outOfService),
    );
  };

  if (change.action === 'remove') {
    // The engine runs every step of a node that has them all, and a node without a VM has nothing left to lose.
    const lacksSteps = stage !== 'inService' && state.hasVm(name);
    if (lacksSteps) await leaveAll();
  } else if (stage === 'vmForgotten') {
    // The engine would create a VM, but not let it join, because no step differs.
    await leaveAll(identity);
    await recordLeft(stack, name, { report: log.reconciled, signal });
  }
}

/**
 * Call before an update that deletes a VM. The provider deletes whatever has the id, so the last check stops the update if
 * a stranger has it. Then the node leaves without the engine, and the state forgets its VM. @throws StepError.
 */
export async function leaveTakenId(run: Run, change: PlannedNode, tracker: PhaseTracker): Promise<void> {
  const { stack, log } = run;
  const found = await readStage(stack, change.name);
  const { name, stage, state, leftSteps } = found;
  const node = ownerOfVm(found);
  const isInState = state.hasVm(name) || stage === 'vmForgotten';
  if (!node || node.metal || !isInState || (!isVmGone(change) && leftSteps.length === 0)) return;
  const config = await stackConfig(stack);
  const proxmox = await proxmoxOf(stack, config);
  if ((await findNodeVm(proxmox, node, ownerIn(state))) || (await proxmox.isIdFree(node.vmId))) return;
  const planned = planCluster(config).nodes.find((one) => one.name === name);
  const inputs = await inputsFromState(stack, state, node);
  await repeatLeave(inputs, withoutEngine(change, planned && targetOf(planned)), stepOptions(run, name, tracker));
  await recordLeft(stack, name, { report: log.reconciled });
  await reconcile({ stack, log });
}

/** For leave steps that the driver runs in place of the engine. @param successor undefined: no VM follows. */
function withoutEngine(change: PlannedNode, successor: NodeTarget | undefined): StepChange {
  if (!successor) return { action: 'remove', forgetsTakenId: true };
  return { action: 'replace', next: { node: successor }, plannedFate: plannedFate(change), forgetsTakenId: true };
}

/** The leave steps need the holders that an update would create before them: for a further disk, and for one that the VM owns. */
export async function provideMissingHolders(
  steps: NodeSteps,
  state: StackState,
  { name, dataDisks }: NodePlan,
): Promise<void> {
  const { dataSlots = [1] } = state.joinedNodes().find((node) => node.name === name) ?? {};
  const missing = dataDisks.filter(({ slot }) => state.custodyOf(name) !== 'held' || !dataSlots.includes(slot));
  if (missing.length > 0)
    await steps.withoutLease('preflight', (step) => provideHolders(step, missing, state.dataVolumes(name)));
}

/** The node as it last joined, unless its VM is the next one already. */
function ownerOfVm({ vm, joined, identity }: NodeStage): NodeTarget | undefined {
  const uuid = (vm?.inputs.smbios as { uuid?: string } | undefined)?.uuid;
  const isOfVm = (node: NodeTarget | undefined): boolean => node?.uuid === uuid && node?.host === vm?.inputs.nodeName;
  return [joined?.node, identity].find((node) => node && isOfVm(node)) ?? joined?.node;
}
