/** What the migrations read of a resource in an exported state. */
export interface Entry {
  urn: string;
  type: string;
  parent?: string;
  inputs?: object;
  outputs?: object;
  ignoreChanges?: unknown;
  dependencies?: string[] | null;
  propertyDependencies?: Record<string, string[] | null>;
}

export interface StoredState {
  deployment: { resources?: Entry[]; pending_operations?: { resource: Entry }[] };
}

/** @param edit returns undefined to remove an entry. @returns the same state if every entry is the same. */
export function withEditedEntries(state: StoredState, edit: (entry: Entry) => Entry | undefined): StoredState {
  const { resources = [] } = state.deployment;
  const edited = resources.map(edit);
  if (edited.every((entry, index) => entry === resources[index])) return state;
  return { ...state, deployment: { ...state.deployment, resources: edited.filter((entry) => entry !== undefined) } };
}
