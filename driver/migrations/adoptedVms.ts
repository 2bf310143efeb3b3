import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { RunContext, NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../config/plan';
import { topProperty } from '../../config/planner/vmProperties';
import { mapping, valueAt, withValueAt, type Mapping } from '../../config/reading/values';
import { isSameRelease } from '../../config/releases/slots';
import { Blocked, CommandError } from '../run/exit';
import { nodeOfResource } from '../run/urn';
import { stackConfig } from '../stack/stackFile';
import { inputsOf } from '../engine/vms/appliedVm';
import { ChangeSet } from '../engine/pulumi/changes';
import type { StateEntry } from '../engine/state/deployment';
import { type CreatedVm, SET_BY_UPDATE, asDescribed, withHeldVolume } from '../engine/vms/describedVm';
import { preview } from '../engine/pulumi/engine';
import { NODE_READY_TYPE, type StackState, VM_TYPE, DATA_DISK_TYPE } from '../engine/state/state';
import type { StateEditOptions } from '../engine/state/stateChange';
import { changeEntries } from '../engine/repairs/repairs';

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
  const nodes = Object.fromEntries(
    names.map((name): [string, NodeInRun] => [
      name,
      { change: { action: 'apply', kept: { release: releaseInState(state, name)! } } },
    ]),
  );
  const run = { preview: { planOnly: true }, nodes };
  const edit = (change: (entry: StateEntry) => StateEntry): Promise<void> =>
    changeEntries(stack, options, (resources) => resources.map(change));
  // The volume of each data disk that prox-ops has made for an earlier state is recorded first.
  const own = names.flatMap((name) => state.ofNode(name)) as StateEntry[];
  const vms = own.filter(({ type }) => type === VM_TYPE);
  if (own.some((entry) => withHeldVolume(entry, vms) !== entry)) await edit((entry) => withHeldVolume(entry, vms));
  const created = await previewCreation(stack, state, names, run);
  for (const { name, release } of planCluster(config).nodes) {
    const vm = created.get(name);
    if (!vm || isSameRelease(release, releaseInState(state, name))) continue;
    // The program names the template of the next release.
    const vmId = valueAt(inputsOf(state, name, VM_TYPE), ['clone', 'vmId']);
    for (const side of [vm.inputs, vm.outputs]) side['clone'] = { ...mapping(side['clone']), vmId };
  }
  const previous = new Map<string, StateEntry>();
  await edit((entry) => {
    const name = nodeOfResource(entry.urn, entry.parent) ?? '';
    const vm = created.get(name);
    const next = vm ? migrated(entry, vm, propertiesOf(name)) : entry;
    if (next !== entry) previous.set(entry.urn, entry);
    return next;
  });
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
    await edit((entry) => previous.get(entry.urn) ?? entry);
    throw error;
  }
}

/** An entry of a node, with these properties of its VM as the program would create it. */
function migrated(entry: StateEntry, vm: CreatedVm, properties: string[]): StateEntry {
  if (entry.type === VM_TYPE) return asDescribed(entry, vm, properties);
  if (entry.type !== DATA_DISK_TYPE) return entry;
  const described = (side: unknown): Mapping =>
    mapping(withValueAt(side, ['order', 'description'], vm.inputs['description']));
  return { ...entry, inputs: described(entry.inputs), outputs: described(entry.outputs) };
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
