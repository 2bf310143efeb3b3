import { DEFAULTS } from './check.js';
import { contains, formatPath, parsePath, valueAt } from './paths.js';
import type { Path } from './paths.js';
import type { PropertyChange } from './provider.js';
import { replaces } from './schema.js';
import type { Property, Schema } from './schema.js';
import { equal, isMap, secret, UNKNOWN, Unknown } from './values.js';
import type { PropertyMap, Value } from './values.js';
import { member, texts } from './read-value.js';

export interface Plan {
  /** The future state, with UNKNOWN for what only the operation returns. */
  planned: PropertyMap;
  changes: Map<string, PropertyChange>;
}

/**
 * Plans a change from the last state to new inputs, as a bridged provider does: computed properties without input keep
 * their state, an empty value equals an absent one, and every other difference is a change with its own path.
 * @param ignoreChanges property paths that keep their state.
 */
export function plan(schema: Schema, state: PropertyMap, inputs: PropertyMap, ignoreChanges: string[] = []): Plan {
  const planned = planBlock(schema, state, inputs);
  const ignored = ignoreChanges.map(parsePath);
  for (const path of ignored) keep(planned, path, valueAt(state, path));
  const changes = new Map<string, PropertyChange>();
  compareBlock(schema, state, planned, [], false, (path, change) => {
    if (!ignored.some((outer) => contains(outer, path))) changes.set(formatPath(path), change);
  });
  return { planned, changes };
}

/** The planned state of a new resource. */
export function planCreation(schema: Schema, inputs: PropertyMap): PropertyMap {
  return planBlock(schema, undefined, inputs);
}

/** A block that stays, while all of its members get new values. */
export function withUnknownMembers(block: Value | undefined): PropertyMap {
  return Object.fromEntries(Object.keys(member(block) ?? {}).map((name) => [name, UNKNOWN]));
}

function planBlock(schema: Schema, state: PropertyMap | undefined, inputs: PropertyMap): PropertyMap {
  const planned: PropertyMap = {};
  for (const [name, property] of Object.entries(schema)) {
    const input = inputs[name];
    const old = state?.[name];
    if (input !== undefined && input !== null) planned[name] = planValue(property, old, input, state !== undefined);
    else if (property.computed === true || property.outputOnly === true) planned[name] = state ? old : UNKNOWN;
    else if (property.default !== undefined) planned[name] = property.default;
  }
  return planned;
}

function planValue(property: Property, old: Value | undefined, input: Value, exists: boolean): Value {
  if (property.kind === 'block' && isMap(input))
    return planBlock(property.fields ?? {}, isMap(old) ? old : exists ? {} : undefined, input);
  const element = property.element;
  if (property.kind === 'list' && element && Array.isArray(input)) {
    const olds = Array.isArray(old) ? old : [];
    return input.map((item, i) => planValue(element, olds[i], item, exists && i < olds.length));
  }
  return input;
}

function keep(planned: PropertyMap, path: Path, value: Value | undefined): void {
  const last = path.at(-1);
  const parent = valueAt(planned, path.slice(0, -1));
  if (isMap(parent) && typeof last === 'string') parent[last] = value;
  else if (Array.isArray(parent) && typeof last === 'number' && value !== undefined) parent[last] = value;
}

type Report = (path: Path, change: PropertyChange) => void;

function compareBlock(
  schema: Schema,
  old: PropertyMap,
  planned: PropertyMap,
  path: Path,
  within: boolean,
  report: Report,
): void {
  for (const [name, property] of Object.entries(schema))
    compareValue(property, old[name], planned[name], [...path, name], within || property.replace === true, report);
}

function compareValue(
  property: Property,
  oldValue: Value | undefined,
  plannedValue: Value | undefined,
  path: Path,
  replace: boolean,
  report: Report,
): void {
  const [old, planned] = [present(oldValue), present(plannedValue)];
  if (equal(old, planned) || property.same?.(old ?? null, planned ?? null) === true) return;
  if (old === undefined || planned === undefined || planned instanceof Unknown) {
    report(path, {
      kind: kindOf(oldValue, plannedValue),
      replace: replace || holdsReplacing(property, planned ?? old),
    });
  } else if (property.kind === 'block' && isMap(old) && isMap(planned))
    compareBlock(property.fields ?? {}, old, planned, path, replace, report);
  else if (property.element && Array.isArray(old) && Array.isArray(planned))
    for (let i = 0; i < Math.max(old.length, planned.length); i += 1)
      compareValue(property.element, old[i], planned[i], [...path, i], replace, report);
  else report(path, { kind: 'update', replace });
}

/** A block that comes or goes replaces the resource only if it sets a property that does. */
function holdsReplacing(property: Property, value: Value | undefined): boolean {
  if (present(value) === undefined) return false;
  const { element, fields = {}, replace } = property;
  if (replace === true || value instanceof Unknown) return replaces(property);
  if (element && Array.isArray(value)) return value.some((item) => holdsReplacing(element, item));
  return isMap(value) && Object.entries(fields).some(([name, field]) => holdsReplacing(field, value[name]));
}

/** In a bridged provider, empty, zero and false values read as absent. */
function present(value: Value | undefined): Value | undefined {
  if (value === null || value === '' || value === 0 || value === false) return undefined;
  return Array.isArray(value) && value.length === 0 ? undefined : value;
}

/** Unlike an empty text, zero and false count as values here. */
function kindOf(old: Value | undefined, planned: Value | undefined): PropertyChange['kind'] {
  const isMissing = (value: Value | undefined): boolean =>
    value === undefined || value === null || (Array.isArray(value) && value.length === 0);
  if (isMissing(old) || old === '') return 'add';
  return isMissing(planned) ? 'delete' : 'update';
}

/** The inputs that match a refreshed state: each given input with its value in the state. */
export function inputsFromState(inputs: PropertyMap, state: PropertyMap): PropertyMap {
  const result: PropertyMap = {};
  for (const [name, input] of Object.entries(inputs)) {
    const value = state[name];
    if (name !== DEFAULTS && value !== undefined && value !== null) result[name] = inputFromState(input, value);
  }
  // As in the bridge: a default that has changed is none any more.
  const defaults = texts(inputs[DEFAULTS]).filter((name) => equal(inputs[name], result[name]));
  return DEFAULTS in inputs ? { ...result, [DEFAULTS]: defaults } : result;
}

function inputFromState(input: Value | undefined, value: Value): Value {
  if (isMap(input) && isMap(value)) return inputsFromState(input, value);
  if (Array.isArray(input) && Array.isArray(value))
    return value.slice(0, input.length).map((element, i) => inputFromState(input[i], element));
  return value;
}

/** Marks the schema's secret properties as secret, once they are known. */
export function markSecrets(schema: Schema, properties: PropertyMap): PropertyMap {
  const marked: PropertyMap = {};
  for (const [name, value] of Object.entries(properties)) {
    const property = schema[name];
    if (value === undefined || value === null) continue;
    const inner = property?.fields && isMap(value) ? markSecrets(property.fields, value) : value;
    marked[name] = property?.secret === true && !(inner instanceof Unknown) ? secret(inner) : inner;
  }
  return marked;
}

/** The top-level properties that change. */
export function changedKeys(changes: Map<string, PropertyChange>): Set<string> {
  return new Set([...changes.keys()].map((path) => String(parsePath(path)[0])));
}
