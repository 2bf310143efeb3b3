import { splitUrn } from '../run/urn';
import { SCHEMATIC_TYPE, type StackState } from '../engine/state';

type State = Pick<StackState, 'resources'>;

/** Schematic ids by variant, from the last update. Only the image factory can compute an id. */
export function wantedSchematics(state: State): Record<string, string> {
  return Object.fromEntries([...builtSchematics(state)].map(([variant, { id }]) => [variant, id]));
}

/** The schematic that the last update has sent to the factory, with its id. */
export function builtSchematic(state: State, variant: string): { id: string; text: unknown } | undefined {
  return builtSchematics(state).get(variant);
}

const known = new WeakMap<State, Map<string, { id: string; text: unknown }>>();

function builtSchematics(state: State): Map<string, { id: string; text: unknown }> {
  // A replaced schematic stays in the state until an update can delete it.
  const read = (): [string, { id: string; text: unknown }][] =>
    state
      .resources()
      .filter((entry) => entry.type === SCHEMATIC_TYPE && !('delete' in entry))
      .map(({ urn, id = '', inputs }) => [
        splitUrn(urn).name.replace(/^schematic-/, ''),
        { id, text: inputs['schematic'] },
      ]);
  const found = known.get(state) ?? new Map(read());
  known.set(state, found);
  return found;
}
