import { repeatLeave } from '@prox-ops/operations/lifecycle/interrupted';
import { type InPlaceOptions, NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { StepError, type NodeTarget } from '@prox-ops/operations/runtime/contract';
import { runEnvironment } from '@prox-ops/operations/runtime/runContext';
import { LIFECYCLE, lifecycleType } from '@prox-ops/operations/runtime/table';
import { provideHolders } from '@prox-ops/operations/storageSteps/dataDisks';
import { refuseAbsentDevices } from '@prox-ops/operations/preflight/hostDevices';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { targetOf } from '../../config/plan';
import { vmHardware } from '../../config/vmHardware';
import { clusterAccess, settingsOfSteps } from '../engine/access';
import {
  CONFIGURATION_TYPE,
  DATA_DISK_TYPE,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  readState,
  type StackState,
  VM_TYPE,
} from '../engine/state';
import { recordLeft } from '../engine/repairs/repairs';
import { CommandError, ExitCode } from '../run/exit';
import { stackConfig } from '../stack/stackFile';
import type { PlannedNode } from '../plan/plan';
import { nodeInputs } from './runningNode';
import type { ReplacementOptions } from './update';
import { clusterPorts } from '../engine/ports';

/**
 * Call before an update that replaces a VM. The engine skips the leave steps that an earlier update has deleted and not
 * recreated: after a failed join, all of them. By now, the node may have pods, data and an etcd member again.
 * @throws StepError when the VM must not be deleted now.
 */
export async function repeatSkippedSteps(
  { stack, log }: ReplacementOptions,
  { name, keepsDataDisk }: PlannedNode,
  options: InPlaceOptions,
): Promise<void> {
  const state = await readState(stack);
  const resources = state.ofNode(name);
  const deleted = resources.filter(({ pendingReplacement }) => pendingReplacement).map(({ type }) => type);
  const skipped = LIFECYCLE.map(({ step }) => step).filter((step) => deleted.includes(lifecycleType(step)));
  if (skipped.length === 0) return;
  const { config, inputs, planned } = await nodeInputs(stack, name);
  const successor = { ...targetOf(planned), ...(keepsDataDisk && { keepsDataDisk }) };
  const node = ownerOfVm(state, name) ?? inputs.node;
  const wantsDataDisk = resources.some(({ type }) => type === DATA_DISK_TYPE) && node.host === planned.host;
  const env = { ...options.deps?.env, ...runEnvironment({ steps: { settings: inputs.settings } }) };
  const steps = new NodeSteps({ ...inputs, node }, { ...options, deps: { ...options.deps, env } });
  // If the VM still owns its disks, the steps need the holders that the update would create before them.
  if (keepsDataDisk && !state.keepsDataDisk(name) && state.hasVm(name))
    await steps.withoutLease('preflight', (step) => provideHolders(step, planned.dataDisks));
  // Only steps that the engine runs know the devices of the next VM.
  const next = plannedOptions(vmHardware(config, planned));
  if (state.hasVm(name))
    await steps.withoutLease('preflight', (step) => refuseAbsentDevices({ ...step, node: successor }, next));
  await steps.leave(skipped, { successor, wantsDataDisk });
  // Its VM was deleted without the engine. The next one needs the configuration, even if that is the same.
  if (!state.hasVm(name) && skipped.includes('gate') && !deleted.includes(CONFIGURATION_TYPE))
    await recordLeft(stack, name, { report: log.reconciled });
}

/** The node as it last joined, unless its VM is the next one already. */
function ownerOfVm(state: StackState, name: string): NodeTarget | undefined {
  const inputsOf = (wanted: string): Record<string, unknown> =>
    state.ofNode(name).find(({ type }) => type === wanted)?.inputs ?? {};
  const vm = inputsOf(VM_TYPE);
  const joined = inputsOf(NODE_READY_TYPE).node as NodeTarget | undefined;
  const uuid = (vm.smbios as { uuid?: string } | undefined)?.uuid;
  return (
    [joined, identityOf(state, name)].find((node) => node && node.uuid === uuid && node.host === vm.nodeName) ?? joined
  );
}

/**
 * Call before the update that removes a node for good. If an earlier run was interrupted, some leave steps are no longer
 * in the state, and the engine would delete the VM without them. The node may hold data again.
 * @throws CommandError when the VM must not be deleted now.
 */
export async function repeatInterruptedLeave(options: ReplacementOptions, name: string): Promise<void> {
  const state = await readState(options.stack);
  if (identityOf(state, name) && state.isLeaving(name)) await repeatSteps(options, name, state, null);
}

/**
 * Call before the update that finishes a node. If its VM was deleted by hand, `pulumi refresh` removes only the VM from the
 * state: the engine would create a VM, but not let it join, because nothing else differs. So the node leaves here.
 * @throws CommandError when it must not leave now.
 */
export async function leaveWithoutVm(options: ReplacementOptions, name: string): Promise<void> {
  const { stack, log, signal } = options;
  const state = await readState(stack);
  const resources = state.ofNode(name);
  const joined = resources.some(({ type, urn }) => type === NODE_READY_TYPE && state.exists(urn));
  if (!joined || resources.some(({ type }) => type === VM_TYPE)) return;
  await repeatSteps(options, name, state, identityOf(state, name) ?? null);
  await recordLeft(stack, name, { report: log.reconciled, signal });
}

function identityOf(state: StackState, name: string): NodeTarget | undefined {
  return state.ofNode(name).find(({ type }) => type === IDENTITY_TYPE)?.inputs.node as NodeTarget | undefined;
}

/** @param successor the node that gets its data disk; null if it leaves for good. */
async function repeatSteps(
  { stack, log, runId, signal }: ReplacementOptions,
  name: string,
  state: StackState,
  successor: NodeTarget | null,
): Promise<void> {
  const config = await stackConfig(stack);
  const access = { ...(await clusterAccess(stack, config)), controlPlanes: state.controlPlanes() };
  const report = (message: string) => log.progress(message, name);
  const { clock, deps } = clusterPorts(stack);
  try {
    await repeatLeave(
      { node: identityOf(state, name) as NodeTarget, access, settings: settingsOfSteps(stack, config) },
      { ctx: { runId, clock, signal, report, successor }, deps },
    );
  } catch (error) {
    if (error instanceof StepError) throw new CommandError(error.message, ExitCode.outOfService);
    throw error;
  }
}
