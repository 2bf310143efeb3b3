import type { NodeTarget } from '@prox-ops/operations/runtime/contract';
import type { Stack } from '@pulumi/pulumi/automation';
import { readDescription } from '../../config/plan';
import type { Slot, StackConfig } from '../../config/schema';
import { ChangeSet } from '../engine/changes';
import { preview, update, type UpdateOptions } from '../engine/engine';
import { CommandError, ExitCode } from '../run/exit';
import { PhaseTracker } from './phaseTracker';
import { contextOf, type ReplacementOptions } from './update';
import {
  CONFIGURATION_TYPE,
  NODE_READY_TYPE,
  IDENTITY_TYPE,
  readState,
  VM_TYPE,
  type StateResource,
} from '../engine/state';
import { stackConfig } from '../stack/stackFile';
import { noWayBack } from './wayBack';

/** With a batch, the caller restores pods, storage and the lease itself. */
type AbortOptions = Pick<ReplacementOptions, 'stack' | 'log' | 'runId' | 'holder' | 'batch'>;

/**
 * Returns a node to service whose replacement stopped before its VM was deleted: one update of this node, with the
 * release that its VM runs. It recreates only the lifecycle steps that were undone (storage, uncordon, lease).
 * @throws CommandError when the VM no longer exists, or the stack file no longer has its release.
 */
export async function abortNode(options: AbortOptions, node: string): Promise<void> {
  const { stack, log } = options;
  const restored = await restoredResources(options, node);
  const tracker = new PhaseTracker(node, log);
  const onEvent: UpdateOptions['onEvent'] = (event) => {
    tracker.add(event);
  };
  await update(stack, { ...restored, onEvent, message: `prox-ops abort: ${node}` }, log.reconciled);
}

/** Why a node's old VM cannot return to service: it was the last etcd member of its version, and has left. */
export async function onlyForwards(stack: Stack, node: string): Promise<string | undefined> {
  const running = runningOf((await readState(stack)).ofNode(node));
  return running && noWayBack(stack, node, running.talos, 'finish');
}

/** Whether `abortNode` would change the machine configuration, because the stack file was corrected meanwhile. */
export async function isConfigurationPending(options: AbortOptions, node: string): Promise<boolean> {
  const changes = new ChangeSet();
  try {
    const { run, targets } = await restoredResources(options, node);
    const onEvent: UpdateOptions['onEvent'] = (event) => {
      changes.add(event);
    };
    await preview(options.stack, { targets, run: { ...run, planOnly: true }, onEvent });
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    // It cannot be restored. Its replacement may still be possible.
    return false;
  }
  return changes.touched().some(({ type }) => type === CONFIGURATION_TYPE);
}

/** All resources of the node, with the release that its VM runs. @throws CommandError as `abortNode`. */
async function restoredResources(
  options: AbortOptions,
  node: string,
): Promise<Required<Pick<UpdateOptions, 'targets' | 'run'>>> {
  const resources = (await readState(options.stack)).ofNode(node);
  const slot = slotOf(await stackConfig(options.stack), resources, node);
  const joined = lastJoined(resources);
  return {
    targets: resources.map((resource) => resource.urn),
    run: {
      ...contextOf(options),
      slots: { [node]: slot },
      ...(joined && { restored: { [node]: joined } }),
      onlyNodes: [node],
      wholeBatch: options.batch !== undefined,
    },
  };
}

/** An update would delete such a node. @throws CommandError if the stack file no longer has the node. */
export async function refuseRemoved(stack: Stack, node: string): Promise<void> {
  const { nodes } = await stackConfig(stack);
  if (nodes[node] !== undefined) return;
  if ((await readState(stack)).ofNode(node).length === 0)
    throw new CommandError(`Expected a node of the stack (${Object.keys(nodes).join(', ')}), found ${node}.`);
  throw new CommandError(
    `${node}: cannot be restored, it was removed from the stack file. To keep the node, add it there again, then: ` +
      `prox-ops abort ${node}. To remove it from the cluster: prox-ops roll`,
    ExitCode.outOfService,
  );
}

/**
 * The node as it last joined. NodeReady is the last lifecycle step to be deleted before the VM, so it still has
 * it.
 */
function lastJoined(resources: StateResource[]): NodeTarget | undefined {
  const nodeInputOf = (type: string) => resources.find((resource) => resource.type === type)?.inputs.node;
  return (nodeInputOf(NODE_READY_TYPE) ?? nodeInputOf(IDENTITY_TYPE)) as NodeTarget | undefined;
}

interface Running {
  talos: string;
  /** Undefined for a VM of an early version: its description names only Talos. */
  kubernetes?: string | undefined;
}

/** The release in the VM's description. An adopted VM has none there: then the release of its last join. */
function runningOf(resources: StateResource[]): Running | undefined {
  const vm = resources.find((resource) => resource.type === VM_TYPE);
  if (vm === undefined) return undefined;
  const { talos, kubernetes } = readDescription(vm.inputs.description);
  if (talos !== undefined) return { talos, kubernetes };
  return resources.find(({ type }) => type === NODE_READY_TYPE)?.inputs.release as Running | undefined;
}

/** The slot with the release that the node's VM runs. */
function slotOf(config: StackConfig, resources: StateResource[], node: string): Slot {
  const running = runningOf(resources);
  if (running === undefined)
    throw new CommandError(
      `${node}: nothing to abort, the stack's state has no VM for it. Next: prox-ops roll`,
      ExitCode.outOfService,
    );
  const { talos, kubernetes } = running;
  // Both slots may have the same Talos, with a different Kubernetes.
  const slot = (['a', 'b'] as const).find((name) => {
    const release = config.releases[name];
    return release?.talos === talos && (kubernetes === undefined || release.kubernetes === kubernetes);
  });
  if (slot !== undefined) return slot;
  throw new CommandError(
    `${node}: cannot be restored. It runs Talos ${talos}, which is in neither slot a nor b of the stack file. ` +
      `Add that release to a slot again, then: prox-ops abort ${node}`,
    ExitCode.outOfService,
  );
}
