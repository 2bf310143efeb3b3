import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../config/plan';
import { topProperty } from '../../config/planner/vmProperties';
import { mapping, valueAt } from '../../config/reading/values';
import { isSameRelease } from '../../config/releases/slots';
import { Blocked, CommandError } from '../run/exit';
import { nodeOfResource } from '../run/urn';
import { stackConfig } from '../stack/stackFile';
import { inputsOf } from '../engine/vms/appliedVm';
import { ChangeSet } from '../engine/pulumi/changes';
import type { StateEntry } from '../engine/state/deployment';
import { type CreatedVm, SET_BY_UPDATE } from '../engine/vms/describedVm';
import { preview } from '../engine/pulumi/engine';
import { recordDescribedVms, recordHeldVolumes, restoreEntries } from './describedVms';
import { NODE_READY_TYPE, type StackState, VM_TYPE } from '../engine/state/state';
import type { StateEditOptions } from '../engine/state/stateChange';

/**
 * Makes ordinary VMs of those that a release up to 0.8 has adopted. It changes only the state, and can be repeated. The lists
 * `keep` protect the VMs until then, so remove them afterwards.
 */
export async function migrateAdoptedVms(
  stack: Stack,
  state: StackState,
  names: string[],
  options: StateEditOptions,
): Promise<void> {
  // An import cannot read this flag, and every update has kept it.
  const imported = names.filter((name) => {
    const vm = inputsOf(state, name, VM_TYPE);
    return vm !== undefined && vm['stopOnDestroy'] !== true;
  });
  if (imported.length === 0) return;
  // A write would drop the operations of a killed engine.
  if (state.pendingOperations().length > 0)
    throw new Blocked(`The adoption cannot be finished, because a run was killed. To clean up: ${proxOps('abort')}`);
  await recordAsDescribed(stack, state, imported, options);
}

export function releaseInState(state: StackState, name: string): ReleaseTarget | undefined {
  return inputsOf(state, name, NODE_READY_TYPE)?.['release'] as ReleaseTarget | undefined;
}

/** @throws CommandError if the provider would change a VM afterwards. The state is then as before. */
async function recordAsDescribed(
  stack: Stack,
  state: StackState,
  names: string[],
  options: StateEditOptions,
): Promise<void> {
  const config = await stackConfig(stack);
  const { adopted } = config;
  const propertiesOf = (name: string): string[] => [...(adopted.nodes[name]?.keep ?? []), 'description'];
  // With the releases that they run, whichever the stack file has.
  const nodes = Object.fromEntries(names.map((name) => [name, { inPlace: { release: releaseInState(state, name)! } }]));
  const run = { planOnly: true, nodes };
  await recordHeldVolumes(stack, names.flatMap((name) => state.ofNode(name)) as StateEntry[], options);
  const created = await previewCreation(stack, state, names, run);
  for (const { name, release } of planCluster(config).nodes) {
    const vm = created.get(name);
    if (!vm || isSameRelease(release, releaseInState(state, name))) continue;
    // The program names the template of the next release.
    const vmId = valueAt(inputsOf(state, name, VM_TYPE), ['clone', 'vmId']);
    for (const side of [vm.inputs, vm.outputs]) side['clone'] = { ...mapping(side['clone']), vmId };
  }
  const previous = await recordDescribedVms(stack, created, propertiesOf, options);
  try {
    const changes = new ChangeSet();
    // The stack file still has the lists `keep`, which would hide every difference.
    const unkept = Object.entries(nodes).map(([name, node]) => [name, { ...node, keepsNothing: true }] as const);
    await preview(stack, {
      run: { ...run, nodes: Object.fromEntries(unkept) },
      onEvent: (event) => changes.add(event),
    });
    for (const { node = '', paths = [] } of changes.all().filter(({ urn }) => previous.get(urn)?.type === VM_TYPE)) {
      const wrong = paths
        .map(topProperty)
        .filter((one) => propertiesOf(node).includes(one) && !SET_BY_UPDATE.includes(one));
      if (wrong.length > 0)
        throw new CommandError(
          `The adoption was not finished, because the Proxmox provider would change ${named([...new Set(wrong)])} of ${node}.`,
        );
    }
  } catch (error) {
    await restoreEntries(stack, previous, options);
    throw error;
  }
}

/** How the program would create the VMs of these nodes. */
async function previewCreation(
  stack: Stack,
  state: StackState,
  names: string[],
  run: RunContext,
): Promise<Map<string, CreatedVm>> {
  const urns = names.flatMap((name) => state.ofNode(name).find(({ type }) => type === VM_TYPE)?.urn ?? []);
  const created = new Map<string, CreatedVm>();
  const onEvent = ({ resOutputsEvent }: EngineEvent): void => {
    const { op, urn = '', new: vm } = resOutputsEvent?.metadata ?? {};
    if (op === 'create-replacement' && vm && urns.includes(urn))
      created.set(nodeOfResource(urn, vm.parent) ?? '', { inputs: vm.inputs, outputs: vm.outputs });
  };
  await preview(stack, { replace: urns, run, onEvent });
  const missing = names.filter((name) => !created.has(name));
  if (missing.length > 0) throw new CommandError(`The Pulumi program describes no VM for ${named(missing)}.`);
  return created;
}
