import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { named } from '@prox-ops/operations/runtime/words';
import { isFromGuest, propertyOf } from '../../../config/planner/vmProperties';
import { CONFIGURATION_TYPE, SCHEMATIC_TYPE, VM_TYPE } from '../../engine/state';
import {
  editedOutputs,
  entryFor,
  ordered,
  skeleton,
  withKnownDependencies,
  withProviderIds,
  type Deployment,
  type StateEntry,
} from '../../engine/deployment';
import { inputsAfter, type PlannedResource } from '../../engine/enginePlan';
import type { Findings } from './findings';
import type { ImportOrder, Scratch } from './scratch';
import { isRead, SECRETS_TYPE, writtenEntry } from '../../engine/stateEntries';

/** The lists `keep` of `adopted` in the stack file, by the name of the VM's resource: `k8s-work-1-vm`, `template-a-thor-gpu`. */
export type KeptProperties = Map<string, string[]>;

export interface TrialOptions {
  scratch: Scratch;
  findings: Findings;
  /** Creates the stack file. */
  stackFile: () => string;
  /** The trial adds to them, and `stackFile` writes them. */
  keep: KeptProperties;
  /** Path of a secrets.yaml. */
  secrets: string;
  /** Kubeconfig of an administrator. */
  kubeconfig: string;
}

export interface Trial {
  /** With placeholders for its secrets. */
  stackFile: string;
  /** Contains secrets in plain text. Only import it into the stack. */
  deployment: Deployment;
  /** Resources that the first update will create, as `type name`. */
  creates: string[];
}

/** How often changes by a provider are accepted. After that, they would probably never stop. */
const ROUNDS = 3;

/**
 * Creates a state with which the first preview of the real stack changes no existing machine. Differences that the
 * engine and the providers find are listed in the stack file as properties to keep.
 */
export async function tryOut(options: TrialOptions): Promise<Trial> {
  const { scratch } = options;
  // Components and providers, then the schematics, because everything else depends on their ids.
  const base = await scratch.plan();
  await replaceState(scratch, skeleton(base.filter(({ inputDiff }) => !JSON.stringify(inputDiff).includes(UNKNOWN))));
  const schematics = base.filter(({ type }) => type === SCHEMATIC_TYPE).map(({ urn }) => urn);
  // Own images have none, and an update without targets would create everything.
  if (schematics.length > 0) await scratch.update(schematics);
  await readLive(options, await scratch.plan());
  keepWhatDiffers(options, await scratch.plan());
  // From here on, no VM would be replaced, so the values that depend on their ids are known.
  scratch.describe(options.stackFile());
  await writeEntries(options, await scratch.plan());
  const stackFile = options.stackFile();
  const last = await acceptFormatting(scratch);
  refuseChanges(options.findings, last);
  const creates = last.filter(({ steps }) => steps.includes('create')).map(({ type, name }) => `${type} ${name}`);
  return { stackFile, deployment: await scratch.export(true), creates: creates.sort() };
}

/** Replaces the scratch state's resources. */
async function replaceState(scratch: Scratch, resources: StateEntry[]): Promise<void> {
  const state = await scratch.export(false);
  state.deployment.resources = ordered(withProviderIds(withKnownDependencies(resources)));
  await scratch.import(state);
}

/** Properties of a VM that the provider cannot read. They are copied from the program's plan. */
const NOT_READ = ['clone', 'deleteUnreferencedDisksOnDestroy', 'purgeOnDestroy'];

/** Imports VMs, templates and secrets through their providers. */
async function readLive({ scratch, keep, secrets }: TrialOptions, plan: PlannedResource[]): Promise<void> {
  const imported = plan.filter((one) => isRead(one) && (one.type === SECRETS_TYPE || keep.has(one.name)));
  await scratch.read(imported.map((one) => importOrder(one, secrets)));
  const { deployment } = await scratch.export(false);
  const resources = (deployment.resources ?? []).map((entry) => {
    const planned = imported.find(({ urn }) => urn === entry.urn);
    if (planned?.type !== VM_TYPE) return entry;
    const wanted = Object.entries(inputsAfter({}, planned.inputDiff)).filter(([key]) => NOT_READ.includes(key));
    const unreadable = Object.fromEntries(wanted);
    return {
      ...entry,
      inputs: { ...entry.inputs, ...unreadable },
      outputs: { ...editedOutputs(entry.outputs ?? {}), ...unreadable },
    };
  });
  await replaceState(scratch, resources);
}

function importOrder(planned: PlannedResource, secrets: string): ImportOrder {
  const { type, name, parent = '', provider = '' } = planned;
  const { nodeName, vmId } = inputsAfter({}, planned.inputDiff) as { nodeName?: string; vmId?: number };
  const id = type === VM_TYPE ? `${nodeName}/${vmId}` : secrets;
  return { type, name, id, parent, provider: provider.replace(/::[^:]*$/, '') };
}

function keepWhatDiffers({ keep }: TrialOptions, plan: PlannedResource[]): void {
  for (const [resource, kept] of keep) {
    const { differences = {} } = plan.find(({ type, name }) => type === VM_TYPE && name === resource) ?? {};
    const properties = Object.keys(differences).flatMap((path) => (isFromGuest(path) ? [] : propertyOf(path)));
    keep.set(resource, [...new Set([...kept, ...properties])].sort());
  }
}

/** Writes resources that no provider can read, and the dependencies of the imported ones. */
async function writeEntries({ scratch, kubeconfig }: TrialOptions, plan: PlannedResource[]): Promise<void> {
  const { deployment } = await scratch.export(false);
  const before = new Map(deployment.resources?.map((entry) => [entry.urn, entry]));
  const resources = plan.flatMap((planned): StateEntry[] => {
    const known = before.get(planned.urn);
    if (!known) return [writtenEntry(planned, kubeconfig) ?? []].flat();
    const { id, outputs } = known;
    return [entryFor(planned, { ...(id !== undefined && { id }), ...(outputs && { outputs }) }, known.inputs)];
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
 * changes nothing in the cluster.
 */
function refuseChanges(findings: Findings, plan: PlannedResource[]): void {
  for (const { name, type, steps, differences } of plan) {
    const changes = steps.filter((step) => !HARMLESS.has(step));
    if (changes.length === 0 || type.startsWith('pulumi:providers:')) continue;
    const why = Object.keys(differences).join(', ') || 'no reason given';
    findings.problem(`The first update would ${named(changes)} ${name} (${why}), but an adoption must change nothing.`);
  }
}
