import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { named } from '@prox-ops/operations/runtime/words';
import { isFromGuest, topProperty } from '../../../config/planner/vmProperties';
import { CONFIGURATION_TYPE, DATA_DISK_TYPE, SCHEMATIC_TYPE, VM_TYPE } from '../../engine/state/state';
import {
  entryFor,
  inDependencyOrder,
  skeletonEntries,
  withKnownDependencies,
  withProviderIds,
  type Deployment,
  type StateEntry,
} from '../../engine/state/deployment';
import { withApplied } from '../../engine/vms/appliedVm';
import { asDescribed, SET_BY_UPDATE, withHeldVolume } from '../../engine/vms/describedVm';
import { withFoundConfiguration } from '../../engine/state/foundConfiguration';
import { nodeOfResource } from '../../run/urn';
import { inputsAfter, type PlannedResource } from '../../engine/pulumi/enginePlan';
import type { Findings } from './findings';
import type { ImportOrder, Scratch } from './scratch';
import { isRead, SECRETS_TYPE, writtenEntry } from '../../engine/state/stateEntries';

export interface TrialOptions {
  scratch: Scratch;
  findings: Findings;
  /** Path of a secrets.yaml. */
  secrets: string;
  /** Kubeconfig of an administrator. */
  kubeconfig: string;
  /** The machine configurations that the nodes run, by name. They are secrets. */
  configurations: Map<string, string>;
}

export interface Trial {
  /** Contains secrets in plain text. Only import it into the stack. */
  deployment: Deployment;
  /** Resources that the first update will create, as `type name`. */
  creates: string[];
}

/** How often changes by a provider are accepted. After that, they would probably never stop. */
const ROUNDS = 3;

/**
 * Creates a state with which the first preview of the real stack changes no existing machine. It has each VM as the stack
 * file describes it, and each machine configuration as its node runs it.
 */
export async function tryOut(options: TrialOptions): Promise<Trial> {
  const { scratch } = options;
  // Components and providers, then the schematics, because everything else depends on their ids.
  const base = await scratch.plan();
  await replaceState(
    scratch,
    skeletonEntries(base.filter(({ inputDiff }) => !JSON.stringify(inputDiff).includes(UNKNOWN))),
  );
  const schematics = base.filter(({ type }) => type === SCHEMATIC_TYPE).map(({ urn }) => urn);
  // Own images have none, and an update without targets would create everything.
  if (schematics.length > 0) await scratch.update(schematics);
  const vms = await readLive(options, await scratch.plan());
  const plan = await planWithDataDisks(options, vms);
  const described = vms.flatMap((vm) => {
    const planned = plan.find(({ urn }) => urn === vm.urn);
    return planned ? asDescribed(vm, { inputs: inputsAfter({}, planned.inputDiff), outputs: planned.outputs }) : [];
  });
  await addEntries(scratch, described);
  // From here on, no VM would be replaced, so the values that depend on their ids are known.
  await writeEntries(options, await scratch.plan());
  const last = await acceptFormatting(scratch);
  refuseChanges(options.findings, last);
  const creates = last.filter(({ steps }) => steps.includes('create')).map(({ type, name }) => `${type} ${name}`);
  const state = await scratch.export(true);
  const { resources = [] } = state.deployment;
  state.deployment.resources = resources.map((entry) => withFoundConfiguration(entry, options.configurations));
  return { deployment: state, creates: creates.sort() };
}

/** Replaces the scratch state's resources. */
async function replaceState(scratch: Scratch, resources: StateEntry[]): Promise<void> {
  const state = await scratch.export(false);
  state.deployment.resources = inDependencyOrder(withProviderIds(withKnownDependencies(resources)));
  await scratch.import(state);
}

async function addEntries(scratch: Scratch, entries: StateEntry[]): Promise<void> {
  if (entries.length === 0) return;
  const { resources = [] } = (await scratch.export(false)).deployment;
  await replaceState(scratch, [...resources, ...entries]);
}

function isVmOfNode({ type, urn, parent }: Pick<PlannedResource, 'type' | 'urn' | 'parent'>): boolean {
  return type === VM_TYPE && nodeOfResource(urn, parent) !== undefined;
}

/** The disks of a VM are known only when its data disks are in the state. */
async function planWithDataDisks({ scratch, kubeconfig }: TrialOptions, vms: StateEntry[]): Promise<PlannedResource[]> {
  const plan = await scratch.plan();
  const disks = plan
    .filter(({ type }) => type === DATA_DISK_TYPE)
    .flatMap((one) => writtenEntry(one, kubeconfig) ?? []);
  await addEntries(
    scratch,
    disks.map((disk) => withHeldVolume(disk, vms)),
  );
  return disks.length === 0 ? plan : scratch.plan();
}

/**
 * Imports VMs and secrets through their providers.
 * @returns the VMs of the nodes. They are left out of the state, so that the next preview shows how they would be created.
 */
async function readLive({ scratch, secrets }: TrialOptions, plan: PlannedResource[]): Promise<StateEntry[]> {
  const imported = plan.filter((one) => isRead(one) && (one.type === SECRETS_TYPE || isVmOfNode(one)));
  await scratch.read(imported.map((one) => importOrder(one, secrets)));
  const { resources: all = [] } = (await scratch.export(false)).deployment;
  const vms = all.filter((entry) => imported.some((one) => one.urn === entry.urn && isVmOfNode(one)));
  await replaceState(
    scratch,
    all.filter((entry) => !vms.includes(entry)),
  );
  return vms;
}

function importOrder(planned: PlannedResource, secrets: string): ImportOrder {
  const { type, name, parent = '', provider = '' } = planned;
  const { nodeName, vmId } = inputsAfter({}, planned.inputDiff) as { nodeName?: string; vmId?: number };
  const id = type === VM_TYPE ? `${nodeName}/${vmId}` : secrets;
  return { type, name, id, parent, provider: provider.replace(/::[^:]*$/, '') };
}

/** Writes resources that no provider can read, and the dependencies of the imported ones. */
async function writeEntries({ scratch, kubeconfig }: TrialOptions, plan: PlannedResource[]): Promise<void> {
  const { deployment } = await scratch.export(false);
  const before = new Map(deployment.resources?.map((entry) => [entry.urn, entry]));
  const resources = plan.flatMap((planned): StateEntry[] => {
    const known = before.get(planned.urn);
    if (!known) return [writtenEntry(planned, kubeconfig) ?? []].flat();
    const { id, inputs = {}, outputs } = known;
    const entry = entryFor(planned, { ...(id !== undefined && { id }), ...(outputs && { outputs }) }, inputs);
    // What the first update sets must not count as applied.
    return [isVmOfNode(planned) ? withApplied(entry, inputs) : entry];
  });
  await replaceState(scratch, resources);
}

/** The provider formats machine configurations differently. Accepts its format until nothing differs. */
async function acceptFormatting(scratch: Scratch): Promise<PlannedResource[]> {
  for (let round = 1; ; round += 1) {
    const plan = await scratch.plan();
    const reformatted = plan.filter(({ type, steps }) => type === CONFIGURATION_TYPE && steps.includes('update'));
    if (reformatted.length === 0 || round === ROUNDS) return plan;
    const state = await scratch.export(false);
    for (const { urn, outputs } of reformatted) {
      const entry = state.deployment.resources?.find((candidate) => candidate.urn === urn);
      if (entry) entry.outputs = { ...entry.outputs, ...outputs };
    }
    await scratch.import(state);
  }
}

const HARMLESS = new Set(['same', 'create', 'read']);

/**
 * Any remaining change of an existing resource prevents the adoption. Providers are ignored, because their own update
 * changes nothing in the cluster. A VM only gets its tags and its place in the order of starts.
 */
function refuseChanges(findings: Findings, plan: PlannedResource[]): void {
  for (const { name, type, steps, differences } of plan) {
    const changes = steps.filter((step) => !HARMLESS.has(step));
    if (changes.length === 0 || type.startsWith('pulumi:providers:')) continue;
    const paths = Object.keys(differences).filter((path) => !isFromGuest(path));
    const isExpected = paths.length > 0 && paths.every((path) => SET_BY_UPDATE.includes(topProperty(path)));
    if (type === VM_TYPE && isExpected && changes.join() === 'update') continue;
    const why = paths.join(', ') || 'no reason given';
    findings.problem(`The first update would ${named(changes)} ${name} (${why}), but an adoption must change nothing.`);
  }
}
