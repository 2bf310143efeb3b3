import { TalosError } from '@prox-ops/operations/clients/talos';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import { runningRelease } from '@prox-ops/operations/node/runningRelease';
import type { LifecycleInputs, NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { onError } from '@prox-ops/operations/runtime/errors';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { type StepInputs, withControlPlanes } from '@prox-ops/operations/step/step';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster, targetOf, type NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { clusterAccess, settingsOfSteps } from '../../engine/access/access';
import { withRunChoices } from '../../../config/run/nodeChoices';
import { migrationsIn, readState, type StackState } from '../../engine/state/state';
import { CommandError, ExitCode, failAs } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { clusterPorts } from '../../engine/access/ports';
import { unlessDown } from '@prox-ops/operations/node/unlessDown';
import { appliedConfiguration } from '../../plan/machines/compare';
import { askedMachine, blockIfUnreachable } from '../../plan/askedMachine';
import { ownerIn } from '../../engine/state/owner';
import { nodeStage, type NodeStage } from './stage';
import { dataMountsIn } from '../../engine/state/dataMounts';

export interface KnownNode {
  config: StackConfig;
  /** As it was before the node's change. */
  state: StackState;
  planned: NodePlan;
  inputs: StepInputs;
  /** The release with which it last passed the health checks. */
  joined: ReleaseTarget | undefined;
  /** Its machine configuration in the state. A secret. */
  applied: string | undefined;
}

/** A node that will be changed in place, with the release that it runs now. */
export interface RunningNode extends KnownNode {
  inputs: LifecycleInputs;
}

/** @throws CommandError for an unknown node, or when the machine does not report its release. */
export function runningNode(stack: Stack, name: string): Promise<RunningNode> {
  const text = (why: string): string => `${name} cannot be changed in place. ${why}`;
  return readRunning(stack, name).catch(failAs([Refusal, TalosError], ExitCode.blocked, text));
}

async function readRunning(stack: Stack, name: string): Promise<RunningNode> {
  const { inputs, ...known } = await nodeInputs(stack, name);
  const { planned, joined } = known;
  const own = {
    [planned.release.talos]: planned.installer,
    ...(joined && isOwnInstaller(joined.schematic) && { [joined.talos]: joined.schematic }),
  };
  const release = await runningRelease(inputs.access, inputs.node, clusterPorts(stack), own);
  return { ...known, inputs: { ...inputs, release, vm: '' } };
}

/** Undefined if it is down. @throws Blocked if another machine does not answer. */
export async function runningUnlessDown(stack: Stack, name: string): Promise<RunningNode | undefined> {
  const machine = askedMachine(stack, await stackConfig(stack), await readState(stack), name);
  const read = (): Promise<RunningNode | undefined> =>
    readRunning(stack, name).catch(onError([Refusal], () => undefined));
  return unlessDown(machine, 'which release it runs', read).catch(blockIfUnreachable);
}

/** The stage of a node as the state alone shows it, read afresh. */
export async function readStage(stack: Stack, name: string): Promise<NodeStage> {
  return nodeStage(await readState(stack), undefined, name);
}

async function accessOfSteps(stack: Stack, config: StackConfig, state: StackState): Promise<StepInputs['access']> {
  const owner = ownerIn(state);
  return { ...(await clusterAccess(stack, config)), ...(owner !== undefined && { owner }) };
}

/** Like `nodeInputs`, for a node that the stack file may no longer have. */
export async function inputsFromState(stack: Stack, state: StackState, node: NodeTarget): Promise<StepInputs> {
  const config = await stackConfig(stack);
  const access = { ...(await accessOfSteps(stack, config, state)), controlPlanes: state.controlPlanes() };
  return {
    node: { ...node, custody: state.custodyOf(node.name, node) },
    access,
    settings: { ...settingsOfSteps(stack, config), ...dataMountsIn(state) },
  };
}

/** Inputs for lifecycle steps that the driver runs itself. The machine may be off. @throws CommandError for an unknown node. */
export async function nodeInputs(stack: Stack, name: string, read?: StackState): Promise<KnownNode> {
  const [config, state] = await Promise.all([stackConfig(stack), read ?? readState(stack)]);
  const cluster = planCluster(config);
  const { nodes } = cluster;
  const placed = withRunChoices(cluster, migrationsIn(state)).nodes.find((node) => node.name === name);
  const planned = nodes.find((node) => node.name === name);
  if (!planned || !placed)
    throw new CommandError(
      `Expected a node of the stack (${nodes.map((node) => node.name).join(', ')}), found ${name}.`,
    );
  const access = await accessOfSteps(stack, config, state);
  const node = {
    ...targetOf(placed),
    ...presentVm(state, name),
    custody: state.custodyOf(name),
  };
  const settings = settingsOfSteps(stack, config);
  return {
    config,
    state,
    planned,
    joined: state.releaseOf(name),
    applied: appliedConfiguration(state, name),
    inputs: withControlPlanes({ node, access, settings }, state.members()),
  };
}

/** The stack file may already have the host, address or id of the node's next VM. */
function presentVm(state: StackState, name: string): Partial<NodeTarget> {
  const joined = state.joinedNodes().find((node) => node.name === name);
  if (!joined || joined.metal || state.halfReplacedNodes().includes(name)) return {};
  const { host, address, vmId, uuid } = joined;
  return { host, address, vmId, uuid };
}
