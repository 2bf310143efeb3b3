import { saveIfEtcdAnswers } from '@prox-ops/operations/etcd/beforeChange';
import { type InPlaceOptions, NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { Undo } from '@prox-ops/operations/lease/leaseRecord';
import { openStep, type StepInputs } from '@prox-ops/operations/step/step';
import type { ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { readMachineCondition } from '@prox-ops/operations/methods/settings/machine';
import { SettingsChange, type NewSettings } from '@prox-ops/operations/methods/settings/settingsChange';
import { revertSettings } from '@prox-ops/operations/methods/settings/revert';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { differencesOfKind } from '../../../config/planner/differences';
import { topProperty, VM_PROPERTIES } from '../../../config/planner/vmProperties';
import { valueAt } from '../../../config/reading/values';
import { vmHardware } from '../../../config/machines/vmHardware';
import { plain } from '../../engine/state/deployment';
import { clusterPorts } from '../../engine/access/ports';
import { DATA_DISK_SIZE_TYPE, readState, VM_TYPE, type StackState } from '../../engine/state/state';
import { appliedConfiguration } from '../../plan/machines/compare';
import { configurationsOf } from '../../plan/machines/render';
import type { PlannedNode } from '../../plan/rollPlan';
import { isOtherRunActive, tryReadLease } from '../common/lease';
import { stepOptions } from '../node/procedureRun';
import { type KnownNode, nodeInputs } from '../node/runningNode';
import { type Run, unstoppable } from '../common/run';
import { applyUpdate } from '../common/update';
import { withKeptKubernetes, keptKubernetes } from './keptKubernetes';
import { withRecord, type ChangeToRecord, recordInState } from './recordInState';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { SAVED_AGAIN } from '../../plan/drift/followMachines';
import { keepsRelease } from '@prox-ops/operations/runtime/contract/nodeChange';

/** The method for an entry of the plan that changes settings. */
export async function settingsMethod(run: Run, node: PlannedNode): Promise<ChangeMethod> {
  const { stack, log } = run;
  const { name, differences } = node;
  const known = await nodeInputs(stack, name);
  const { config, state, planned, inputs, joined } = known;
  const kubernetes = differences.length > 0 ? await keptKubernetes(stack, state, known) : {};
  const recorded: ChangeToRecord = {
    what: 'its new settings',
    again: proxOps(`roll --nodes ${name}`),
    inRun:
      keepsRelease(node) && joined ? withKeptKubernetes(joined, kubernetes) : { change: { action: 'apply', kept: {} } },
  };
  const update = (): Promise<void> => recordInState(run, planned, node, { ...recorded, isChange: true });
  if (differences.length === 0) return recording(name, update);
  const method = node.action as NewSettings['method'];
  const vm = [...new Set(differencesOfKind(differences, 'vm').map(({ path }) => topProperty(path)))];
  const settings = differencesOfKind(differences, 'setting');
  const grows = differencesOfKind(differences, 'larger disk').length > 0;
  const render = configurationsOf(stack, config, state);
  const hardware = vmHardware(config, planned);
  const previous = vm.length > 0 ? previousVm(state, name, vm, planned.hardware.disk) : undefined;
  const wanted: NewSettings = {
    method,
    configuration: settings.length > 0 ? await render(name, { ...joined, ...kubernetes }) : undefined,
    savesAgain: settings.some((one) => one.name === SAVED_AGAIN.name),
    previousVm: previous,
    nextVm: plannedOptions(hardware),
    staysPending: previous !== undefined && !grows && staysPending(previous, hardware),
    grows,
    updateVm: (kept) => updateVm(run, name, joined, kept),
    timeout: config.rollout.applyTimeout,
  };
  const steps = stepOptions(run, name);
  // That a machine has a setting does not show that it has booted with it, unless Talos accepts it only at a boot.
  const provesBoot = settings.some(({ staged }) => staged) && !readsNewForm(node.from ?? node.to);
  const isDue = method !== 'apply' && !provesBoot;
  const why = isDue ? undefined : await needsNoGate(run, inputs, steps, wanted);
  if (why !== undefined) {
    log.progress(why, name);
    return recording(name, update);
  }
  const change = new SettingsChange(inputs, steps, wanted);
  return withRecord(change, run, { planned, node, recorded }, async () => {
    const { configuration: next } = wanted;
    // The node may have got its new release in a manual upgrade.
    const isReleaseDue = node.ran !== undefined && !keepsRelease(node);
    if (next === undefined || !joined || previous || grows || isReleaseDue) return undefined;
    const talos = clusterPorts(stack).talos(inputs.access.talosconfig);
    const configuration = await talos.machineConfiguration(inputs.node.address);
    if (riskyChanges(configuration, next).length > 0) return undefined;
    return { configuration, release: joined, isComplete: configuration === next };
  });
}

/** What Proxmox changes on a running VM, of the arguments `memory` and `cpu`. */
const AT_ONCE = [
  ['memory', 'floating'],
  ['cpu', 'limit'],
  ['cpu', 'units'],
];

/** @param previous the arguments of the VM that change. */
function staysPending(previous: Record<string, unknown>, next: object): boolean {
  return (
    Object.keys(previous).every((key) => key === 'memory' || key === 'cpu') &&
    AT_ONCE.every((path) => !((path[0] ?? '') in previous) || valueAt(previous, path) === valueAt(next, path))
  );
}

/** @returns why the engine may apply the settings without the procedure; undefined if it may not. */
async function needsNoGate(
  run: Run,
  inputs: StepInputs,
  { ctx, deps }: InPlaceOptions,
  { method, configuration, previousVm: vm, grows, savesAgain }: NewSettings,
): Promise<string | undefined> {
  const step = await openStep('apply', inputs, ctx, deps);
  const { name, address } = step.node;
  const isBroken = method === 'apply' && (await readMachineCondition(step)) !== 'working';
  const lease = await tryReadLease(run.stack);
  // That run may be trying these settings, and revert them. The procedure refuses to start meanwhile.
  if (isOtherRunActive(run, lease)) return undefined;
  if (isBroken) {
    await saveIfEtcdAnswers(step, { isRecovery: true });
    return 'it does not work now, and its new settings may be the cure';
  }
  const isInProgress = lease?.inProgress.some(({ node }) => node === name) === true;
  if (isInProgress) return method === 'apply' ? 'it is in progress, and is checked before it returns' : undefined;
  if (configuration === undefined || vm || grows || savesAgain) return undefined;
  const live = await step.session.talos.machineConfiguration(address).catch(() => undefined);
  return live !== undefined && riskyChanges(live, configuration).length === 0 ? 'it has them already' : undefined;
}

/** Only updates the node's resources. Their hooks still check a machine that works and would change. */
function recording(name: string, change: () => Promise<void>): ChangeMethod {
  return { name, change, join: nothing, restore: nothing, inspect: () => Promise.resolve({ machine: 'untouched' }) };
}

function nothing(): Promise<void> {
  return Promise.resolve();
}

/** Gives a node whose change of settings was interrupted what the state and the lease have of it. @throws StepError. */
export async function revertNodeSettings(run: Run, name: string, undo: Undo): Promise<void> {
  const { state, inputs, joined } = await nodeInputs(run.stack, name);
  const steps = new NodeSteps(inputs, stepOptions(unstoppable(run), name));
  await steps.underLease(undo.drained ? 'take back' : 'apply', nothing);
  await revertSettings(steps, undo, {
    configuration: undo.configured ? appliedConfiguration(state, name) : undefined,
    updateVm: (kept) => updateVm(run, name, joined, kept),
  });
}

/** Gives a stopped VM the memory, the cores and the disk sizes of the stack file. Its other hardware stays as it is. */
export function growVm(run: Run, { config, state, planned, joined }: KnownNode): Promise<void> {
  const hardware = vmHardware(config, planned);
  const others = Object.keys({ ...vmInputs(state, planned.name), ...hardware }).filter(
    (key) => key !== 'memory' && [...VM_PROPERTIES.restart, ...VM_PROPERTIES.apply].map(topProperty).includes(key),
  );
  const kept = previousVm(state, planned.name, others, planned.hardware.disk);
  const [cores, sockets] = ['cores', 'sockets'].map((key) => valueAt(hardware, ['cpu', key]));
  return updateVm(run, planned.name, joined, { ...kept, cpu: { ...(kept['cpu'] as object), cores, sockets } });
}

/** The arguments of the VM in the state. A system disk keeps the size that it has grown to. */
function previousVm(state: StackState, name: string, properties: string[], size: number): Record<string, unknown> {
  const inputs = vmInputs(state, name);
  const withSize = (disks: object[]): object[] => disks.map((disk, index) => (index === 0 ? { ...disk, size } : disk));
  const valueOf = (key: string): unknown =>
    key === 'disks' ? withSize(inputs[key] as object[]) : (inputs[key] ?? null);
  return Object.fromEntries(properties.map((key) => [key, valueOf(key)]));
}

function vmInputs(state: StackState, name: string): Record<string, unknown> {
  return withoutDefaults(plain(state.ofNode(name).find(({ type }) => type === VM_TYPE)?.inputs ?? {})) as never;
}

/** Only the VM and the sizes of its disks. Its description names the release and the patches, which follow later. */
async function updateVm(
  run: Run,
  name: string,
  release: ReleaseTarget | undefined,
  kept: Record<string, unknown> = {},
): Promise<void> {
  const state = await readState(run.stack);
  const resources = state.ofNode(name).filter(({ type }) => type === VM_TYPE || type === DATA_DISK_SIZE_TYPE);
  const vm = { description: vmInputs(state, name)['description'] ?? null, ...kept };
  // That hook asks the Kubernetes API, which is down while the only control plane is off.
  await applyUpdate(
    { ...run, beforeUpdate: nothing },
    {
      targets: resources.map(({ urn }) => urn),
      run: {
        scope: { onlyNodes: [name] },
        nodes: { [name]: { change: { action: 'apply', kept: { vm, ...(release && { release }) } } } },
      },
      message: `prox-ops: settings of the VM of ${name}`,
      signal: undefined,
      isBetweenChanges: true,
    },
  );
}
