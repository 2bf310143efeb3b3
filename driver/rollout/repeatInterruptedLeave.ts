import { repeatLeave, StepError, type NodeTarget } from '@prox-ops/operations';
import { clusterAccess, settingsOfSteps } from '../engine/access';
import { IDENTITY_TYPE, NODE_READY_TYPE, readState, type StackState, VM_TYPE } from '../engine/state';
import { recordLeft } from '../engine/repairs/repairs';
import { CommandError, ExitCode } from '../run/exit';
import { stackConfig } from '../stack/stackFile';
import type { ReplacementOptions } from './update';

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
  try {
    await repeatLeave(
      { node: identityOf(state, name) as NodeTarget, access, settings: settingsOfSteps(stack, config) },
      { ctx: { runId, signal, report, successor } },
    );
  } catch (error) {
    if (error instanceof StepError) throw new CommandError(error.message, ExitCode.outOfService);
    throw error;
  }
}
