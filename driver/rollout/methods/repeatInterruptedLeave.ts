import { repeatLeave } from '@prox-ops/operations/lifecycle/interrupted';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { provideHolders } from '@prox-ops/operations/storageSteps/dataDisks';
import { refuseAbsentDevices } from '@prox-ops/operations/preflight/rules/proxmox/hostDevices';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { StepError } from '@prox-ops/operations/runtime/errors';
import { runningCommand } from '@prox-ops/operations/runtime/findings/remedy';
import { type NodePlan, targetOf } from '../../../config/plan';
import { vmNeedsOf, vmHardware } from '../../../config/machines/vmHardware';
import { CONFIGURATION_TYPE, DATA_DISK_TYPE, type StackState } from '../../engine/state/state';
import { recordLeft } from '../../engine/repairs/repairs';
import { CommandError, ExitCode } from '../../run/exit';
import type { PlannedNode } from '../../plan/rollPlan';
import type { PhaseTracker } from '../node/phaseTracker';
import { stepOptions } from '../node/procedureRun';
import { readProgress, type NodeProgress } from '../node/progress';
import { inputsFromState, nodeInputs } from '../node/runningNode';
import type { NodeUpdateOptions } from '../common/update';
import { plannedFate } from '@prox-ops/operations/preflight/rules/storage/plannedFate';

/**
 * Call before an update that replaces a VM. The engine skips the leave steps that an earlier update has deleted and not
 * recreated: after a failed join, all of them. By now, the node may have pods, data and an etcd member again.
 * @throws StepError when the VM must not be deleted now.
 */
export async function repeatLeftSteps(
  run: NodeUpdateOptions,
  change: PlannedNode,
  tracker: PhaseTracker,
): Promise<void> {
  const { stack, log } = run;
  const [name, fate] = [change.name, plannedFate(change)];
  const progress = await readProgress(stack, name);
  const { state, resources, leftSteps, hasVm } = progress;
  if (leftSteps.length === 0) return;
  const { config, inputs, planned } = await nodeInputs(stack, name, state);
  const successor = targetOf(planned);
  const node = ownerOfVm(progress) ?? inputs.node;
  const hadDataDisk = resources.some(({ type }) => type === DATA_DISK_TYPE);
  const wantsDataDisk = hadDataDisk && planned.dataDisks.length > 0 && node.host === planned.host;
  const options = stepOptions(run, name, tracker);
  const command = runningCommand(options.deps?.env);
  const env = {
    ...options.deps?.env,
    ...runEnvironment({
      command,
      ...(run.goneNodes && { goneNodes: run.goneNodes }),
      steps: { settings: inputs.settings },
    }),
  };
  const steps = new NodeSteps({ ...inputs, node }, { ...options, deps: { ...options.deps, env } });
  if (fate === 'follows' && hasVm) await provideMissingHolders(steps, state, planned);
  // Only steps that the engine runs know the devices of the next VM.
  const next = plannedOptions(vmHardware(config, planned));
  if (hasVm) await steps.withoutLease('preflight', (step) => refuseAbsentDevices({ ...step, node: successor }, next));
  await steps.leave(leftSteps, { successor, plannedFate: fate, wantsDataDisk, needs: vmNeedsOf(config, planned) });
  // Its VM was deleted without the engine. The next one needs the configuration, even if that is the same.
  const isConfigured = !resources.some((one) => one.type === CONFIGURATION_TYPE && one.pendingReplacement);
  if (!hasVm && progress.isPastLastCheck && isConfigured) await recordLeft(stack, name, { report: log.reconciled });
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
function ownerOfVm({ vm, ready, identity }: NodeProgress): NodeTarget | undefined {
  const joined = ready?.inputs.node as NodeTarget | undefined;
  const uuid = (vm?.inputs.smbios as { uuid?: string } | undefined)?.uuid;
  return [joined, identity].find((node) => node && node.uuid === uuid && node.host === vm?.inputs.nodeName) ?? joined;
}

/**
 * Call before the update that removes or finishes a node. In two cases the engine would run no leave step:
 * - An interrupted removal has taken some steps out of the state. The node may hold data again.
 * - The VM was deleted manually, and `pulumi refresh` has removed only the VM from the state. The engine would create a VM,
 *   but not let it join, because nothing else differs.
 * @throws CommandError when the node must not leave now.
 */
export async function repeatAllSteps(run: NodeUpdateOptions, node: PlannedNode): Promise<void> {
  const { stack, log, signal } = run;
  const { name, action } = node;
  const { state, identity, isLeaving, ready, isPastLastCheck, vm } = await readProgress(stack, name);
  const isRemoved = action === 'remove';
  if (!(isRemoved ? identity && isLeaving : ready && !isPastLastCheck && !vm)) return;

  const { ctx, deps = {} } = stepOptions(run, name);
  await repeatLeave(await inputsFromState(stack, state, identity as NodeTarget), {
    // The state has the data disk that the node had. On another host, the plan has asked Proxmox for one.
    ctx: { ...ctx, successor: isRemoved ? null : (identity ?? null), plannedFate: plannedFate(node) },
    deps,
  }).catch((error: unknown) => {
    throw error instanceof StepError ? new CommandError(error.message, ExitCode.outOfService) : error;
  });
  if (!isRemoved) await recordLeft(stack, name, { report: log.reconciled, signal });
}
