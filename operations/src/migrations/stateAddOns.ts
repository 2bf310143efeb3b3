import { typeToken } from '../runtime/contract/table.js';
import { splitUrn } from '../runtime/contract/ownResources.js';
import { mapping } from '../runtime/values.js';
import { type Entry, type StoredState, withEditedEntries } from './stateEntries.js';

/**
 * Until 0.8.0, the state had no records, but the resources of each installed add-on. The program cannot see those, and takes every
 * add-on of such a state for installed. This corrects that for a build that has not reached an add-on.
 */
export function reopenUnfinishedAddOns(state: StoredState): StoredState {
  const { resources = [] } = state.deployment;
  const hasSibling = ({ parent }: Entry, name: string): boolean =>
    resources.some((other) => other.parent === parent && splitUrn(other.urn).name === name);
  const isMissingChart = (entry: Entry): boolean => {
    if (entry.type !== typeToken('Mark')) return false;
    const { isSet, status } = mapping(entry.outputs);
    const chart = /^(.*-bootstrap-chart-.*)-due$/.exec(splitUrn(entry.urn).name)?.[1];
    return isSet === true && status === undefined && chart !== undefined && !hasSibling(entry, chart);
  };
  // A GitOps tool is due when its component is new. The object that names the repository is created last.
  const gone = resources.flatMap((tool) => {
    if (tool.type !== 'prox-ops:addons:GitOps' || hasSibling(tool, `${splitUrn(tool.urn).name}-due`)) return [];
    const parts = resources.filter(({ parent }) => parent === tool.urn).map(({ urn }) => urn);
    return parts.some((urn) => urn.endsWith('-source')) ? [] : [tool.urn, ...parts];
  });
  return withEditedEntries(state, (entry) => {
    if (gone.includes(entry.urn)) return undefined;
    const left = gone.length > 0 ? withoutDependencies(entry, gone) : entry;
    if (!isMissingChart(entry)) return left;
    return { ...left, inputs: { ...entry.inputs, status: 'due' }, outputs: { ...entry.outputs, status: 'due' } };
  });
}

export interface EarlierRecord {
  /** Until 0.8.0, the only field: whether the chart was an entry of `prox-ops:bootstrap` in the first build. */
  isSet?: boolean;
}

/** A provider gets the record of an add-on from the engine, as it was stored. */
export function withStatus<Stored extends EarlierRecord>(record: Stored): Stored {
  return record.isSet === undefined ? record : { status: record.isSet ? 'unknown' : 'skipped', ...record };
}

/** The engine refuses a state that names a missing resource. */
function withoutDependencies(entry: Entry, gone: string[]): Entry {
  const left = (urns?: string[] | null): string[] => (urns ?? []).filter((urn) => !gone.includes(urn));
  const properties = Object.entries(entry.propertyDependencies ?? {}).map(([key, urns]) => [key, left(urns)] as const);
  return { ...entry, dependencies: left(entry.dependencies), propertyDependencies: Object.fromEntries(properties) };
}
