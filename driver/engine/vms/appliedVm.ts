import { isDeepStrictEqual } from 'node:util';
import { propertyWith } from '@prox-ops/operations/vmOptions/optionTable';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { OWN_DESCRIPTION, plannedOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { listOf, mapping, valueAt, type Mapping } from '../../../config/reading/values';
import { plain, type StateEntry } from '../state/deployment';
import { NODE_READY_TYPE, type StackState, type StateResource, VM_TYPE } from '../state/state';

type State = Pick<StackState, 'ofNode'>;

export function inputsOf(state: State, node: string, type: string): Mapping | undefined {
  return plain(state.ofNode(node).find((one) => one.type === type)?.inputs) as Mapping | undefined;
}

/** The inputs that the last update gave a node's VM. */
export function appliedVm(state: State, node: string): Mapping | undefined {
  const vm = state.ofNode(node).find(({ type }) => type === VM_TYPE);
  return vm && { ...mapping(plain(vm.inputs)), ...lostInRefresh(state, node) };
}

/** Like `appliedVm`. If the VM was removed from the state with its host, it returns the id and hardware of the node's last join. */
export function lastVm(state: State, node: string): Mapping {
  const ready = mapping(inputsOf(state, node, NODE_READY_TYPE));
  return appliedVm(state, node) ?? { ...mapping(ready['hardware']), vmId: mapping(ready['node'])['vmId'] };
}

/** The inputs of a node's VM that `pulumi refresh` has overwritten with manual changes, with their earlier values. */
export function lostInRefresh(state: State, node: string): Mapping {
  const [vm, ready] = [VM_TYPE, NODE_READY_TYPE].map((type) =>
    state.ofNode(node).find((one) => one.type === type && !one.pendingReplacement),
  );
  if (!vm || !ready?.inputs['hardware']) return {};
  const notes = withoutNotes(vm);
  if (!mayBeRefreshed(vm)) return notes;
  const [inputs, hardware] = [mapping(plain(vm.inputs)), mapping(plain(ready.inputs['hardware']))];
  const { host, name, vmName = name } = mapping(plain(ready.inputs['node']));
  return {
    ...Object.fromEntries(changedProperties(inputs, { ...inputs, ...hardware }).map((key) => [key, hardware[key]])),
    // `prox-ops start` starts a VM that someone has stopped.
    ...(inputs['started'] === false && { started: true }),
    ...(host !== inputs['nodeName'] && { nodeName: host }),
    ...(vmName !== inputs['name'] && { name: vmName }),
    ...notes,
  };
}

/** Our line of the description, if the provider has read further notes. It may have put them only into the outputs. */
function withoutNotes({ inputs, outputs }: Pick<StateEntry, 'inputs' | 'outputs'>): Mapping {
  const [given, read] = [inputs, outputs].map((side) => plain(side?.['description']));
  const [description] = OWN_DESCRIPTION.exec(String(given)) ?? [];
  const hasNotes = (text: unknown): boolean =>
    typeof text === 'string' && text !== description && OWN_DESCRIPTION.exec(text)?.[0] === description;
  return description !== undefined && [given, read].some(hasNotes) ? { description } : {};
}

/** Whether a refresh may have overwritten the inputs of a node's VM, and NodeReady has no copy of them. */
export function isVmUnsure(state: State, node: string): boolean {
  const vm = state.ofNode(node).find(({ type }) => type === VM_TYPE);
  const ready = inputsOf(state, node, NODE_READY_TYPE);
  return vm !== undefined && ready !== undefined && !ready['hardware'] && mayBeRefreshed(vm);
}

/** Whether the inputs of a node's VM count as applied, just as the state has them. */
export function hasAppliedInputs(state: State, node: string): boolean {
  return !isVmUnsure(state, node) && Object.keys(lostInRefresh(state, node)).every((key) => key === 'description');
}

/** A refresh leaves no mark, but it removes every empty list of dependencies. So such a list rules it out. */
function mayBeRefreshed(vm: StateResource): boolean {
  return Object.values((vm as StateEntry).propertyDependencies ?? {}).every((urns) => listOf(urns).length > 0);
}

/** A VM's entry whose inputs count as applied until the next refresh, whatever NodeReady has. `name` depends on no resource. */
export function withApplied(entry: StateEntry, inputs: Mapping): StateEntry {
  return { ...entry, inputs, propertyDependencies: { ...entry.propertyDependencies, name: [] } };
}

/** Differences that are not reported, because they mean nothing to an existing VM. The provider would restart it for them. */
const UNREPORTED: Record<string, (vm: Mapping, options: VmOptions) => unknown> = {
  initialization: (vm, options) => [
    Object.entries(options).filter(([option]) => option.startsWith('ipconfig')),
    listOf(valueAt(vm, ['initialization', 'dns', 'servers'])),
    valueAt(vm, ['initialization', 'dns', 'domain']) || '',
  ],
  // The provider reads no block from a VM that lacks the option, but its inputs always have one.
  agent: (vm, options) => [vm['agent'] === undefined, options['agent'] ?? {}],
  serialDevices: (_, options) => options['serial0'],
  // The provider reads the default type as none.
  machine: (vm) => vm['machine'] === 'pc',
};

/** The properties in which a VM that the provider has read is not what an update has made it. */
export function changedProperties(read: Mapping, applied: Mapping): string[] {
  if (isDeepStrictEqual(read, applied)) return [];
  const [ofRead, ofApplied] = [plannedOptions(read), plannedOptions(applied)];
  const differences = vmDifferences(ofRead, ofApplied).filter(({ isManualChange }) => isManualChange);
  const properties = differences.flatMap(({ option }) => propertyWith(option) ?? []);
  const unreported = Object.entries(UNREPORTED).flatMap(([key, of]) =>
    isDeepStrictEqual(of(read, ofRead), of(applied, ofApplied)) ? [] : key,
  );
  return [...new Set([...properties, ...unreported, ...(hasOtherVolume(read, applied) ? ['disks'] : [])])];
}

/** A data disk was moved or restored. Its options do not show that. */
function hasOtherVolume(read: Mapping, applied: Mapping): boolean {
  const disksOf = ({ disks }: Mapping): Mapping[] => [disks ?? []].flat().map(mapping);
  const [, ...furtherDisks] = disksOf(applied);
  return furtherDisks.some((disk) => {
    const now = disksOf(read).find((one) => one['interface'] === disk['interface']);
    // The inputs have no path for a disk that the VM owns.
    const keys = disk['pathInDatastore'] ? ['datastoreId', 'pathInDatastore'] : ['datastoreId'];
    return keys.some((key) => now?.[key] !== undefined && now[key] !== disk[key]);
  });
}
