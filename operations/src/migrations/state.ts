import { CLUSTER_COMPONENT, isUsersResource, splitUrn } from '../runtime/contract/ownResources.js';
import { lifecycleType, typeToken, type LifecycleStep } from '../runtime/contract/table.js';
import { type Format, migrate } from './format.js';
import { reopenUnfinishedAddOns } from './stateAddOns.js';
import { type Entry, type StoredState, withEditedEntries } from './stateEntries.js';

export const STATE: Format<StoredState> = {
  name: 'The state',
  version: 3,
  migrations: [
    { done: 'updated names in the state that an earlier release had written', apply: renameTypes },
    {
      done: 'corrected the VMs in the state, so that deleting a VM keeps disks that it does not use',
      apply: spareUnreferencedDisks,
    },
    {
      done: 'corrected machine configurations in the state, so that a new VM gets its own',
      apply: tieConfigurationsToVms,
    },
    {
      done: 'the next update installs the add-ons that an earlier release has not reached',
      apply: reopenUnfinishedAddOns,
    },
  ],
};

/** The outputs of the `Cluster` component. Every update writes them, also a direct one, and no preview counts them as a change. */
export const VERSION_OUTPUTS = { stateVersion: STATE.version };

interface VersionedResources {
  resources?: Pick<Entry, 'type' | 'outputs'>[] | undefined;
}

function isCluster({ type }: Pick<Entry, 'type'>): boolean {
  return type === CLUSTER_COMPONENT;
}

function versionOf({ resources }: VersionedResources): unknown {
  return (resources?.find(isCluster)?.outputs as { stateVersion?: unknown } | undefined)?.stateVersion;
}

/** For a reader that migrates nothing. The secrets may be encrypted. @throws NewerFormat */
export function refuseNewerState(deployment: VersionedResources): void {
  migrate({ ...STATE, migrations: [] }, { deployment: {} }, versionOf(deployment));
}

/** Today's form of an exported state: the same object if it has that form. @throws NewerFormat */
export function migrateState<State extends StoredState>(stored: State): { state: State; done: string[] } {
  const { data, done } = migrate(STATE, stored, versionOf(stored.deployment));
  if (done.length === 0) return { state: stored, done };
  const withVersion = (entry: Entry): Entry =>
    isCluster(entry) ? { ...entry, outputs: { ...entry.outputs, ...VERSION_OUTPUTS } } : entry;
  return { state: withEditedEntries(data, withVersion) as State, done };
}

/** Lifecycle resources that have another type in 0.1.0. A direct `pulumi up` needs these as aliases. */
export const FORMAT_1_TYPES: ReadonlyMap<LifecycleStep, string> = new Map([
  ['turn', typeToken('RolloutTurn')],
  ['gate', typeToken('HealthGate')],
]);

/** The URN of a resource with its current type. */
export function currentUrn(urn: string): string {
  for (const [step, type] of FORMAT_1_TYPES)
    if (urn.endsWith(`-${step}`)) return urn.replace(`${type}::`, `${lifecycleType(step)}::`);
  return urn;
}

function renameTypes(state: StoredState): StoredState {
  const entriesOf = ({ deployment: { resources = [], pending_operations: pending = [] } }: StoredState): Entry[] => [
    ...resources,
    ...pending.map(({ resource }) => resource),
  ];
  const urns = entriesOf(state).map(({ urn }) => [urn, currentUrn(urn)] as const);
  const renamed = new Map(urns.filter(([old, now]) => old !== now));
  if (renamed.size === 0) return state;
  const rename = (_key: string, value: unknown) => (typeof value === 'string' ? (renamed.get(value) ?? value) : value);
  const copy = JSON.parse(JSON.stringify(state), rename) as StoredState;
  for (const entry of entriesOf(copy)) entry.type = splitUrn(entry.urn).type;
  return copy;
}

/**
 * A delete uses the options in the state, not those in the program. With the options of 0.1.0, Proxmox would also delete
 * unreferenced disks, which may hold data.
 */
function spareUnreferencedDisks(state: StoredState): StoredState {
  const spared = { deleteUnreferencedDisksOnDestroy: false, purgeOnDestroy: false };
  return withEditedEntries(state, (entry) => {
    const { inputs, outputs } = entry;
    if (!isOwn(entry, 'proxmoxve:index/vmLegacy:VmLegacy') || !outputs) return entry;
    if (Object.keys(spared).every((key) => (outputs as Record<string, unknown>)[key] === false)) return entry;
    return { ...entry, inputs: { ...inputs, ...spared }, outputs: { ...outputs, ...spared } };
  });
}

/**
 * When 0.6 returned a node to service, the state ignored all changes of its machine configuration from then on. The engine would
 * not replace that together with the VM.
 */
function tieConfigurationsToVms(state: StoredState): StoredState {
  return withEditedEntries(state, (entry) => {
    if (!isOwn(entry, 'talos:machine/configurationApply:ConfigurationApply')) return entry;
    const { ignoreChanges, ...tied } = entry;
    return Array.isArray(ignoreChanges) && ignoreChanges.includes('*') ? tied : entry;
  });
}

function isOwn({ urn, type, parent }: Entry, wanted: string): boolean {
  return type === wanted && !isUsersResource(urn, parent);
}
