import { isDeepStrictEqual } from 'node:util';
import { nameOf, newParts, type NewPart } from '@prox-ops/operations/talosForm/newParts';
import { isMapping, listOf, mapping, valueAt, type Mapping } from '../reading/values';

type Path = NewPart['at'];

/** Talos merges the entries of these lists if they have the same value of one of the keys. It appends all others. */
const MERGED_BY = new Map<unknown, string[]>([
  ['interfaces', ['interface', 'deviceSelector']],
  ['vlans', ['vlanId']],
  ['admissionControl', ['name']],
  ['configFiles', ['mountPath']],
  ['rules', ['image']],
]);

/** The renderer omits most of these. To a newer Talos they can differ from no value: `domains: []` overrules DHCP. */
export function isZero(value: unknown): boolean {
  return value === false || value === 0 || value === '' || (Array.isArray(value) && value.length === 0);
}

/** The paths of the single values, and of empty lists. */
export function leavesOf(value: unknown, at: Path = []): Path[] {
  if (typeof value !== 'object' || isZero(value)) return [at];
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(mapping(value));
  return entries.flatMap(([key, inner]) => leavesOf(inner, [...at, key]));
}

/** Gives a rendered document the new fields and values of its merged patches. */
export function withNewValues(rendered: Mapping, wanted: Mapping): Mapping {
  // Existing nodes have the new fields of a document in this order.
  const paths = newParts(wanted)
    .map(({ at }) => at)
    .sort(([left = ''], [right = '']) => String(right).localeCompare(String(left)));
  return paths.reduce((all, at) => withValue(all, placeIn(all, wanted, at), valueAt(wanted, at)), rendered);
}

/**
 * Gives a rendered document the empty lists, `false` and zeros of its merged patches that it lacks.
 * @param written only a setting for which one of these has such a value counts. A list is also empty after a deletion.
 */
export function withZeros(rendered: Mapping, wanted: Mapping, written: Mapping[]): Mapping {
  const zerosIn = (patch: Mapping): Path[] => leavesOf(patch).filter((at) => isZero(valueAt(patch, at)));
  const settingOf = (at: Path): string => at.filter((key) => typeof key === 'string').join('.');
  const own = written.filter((patch) => nameOf(patch) === nameOf(wanted));
  const settings = new Set(own.flatMap(zerosIn).map(settingOf));
  return zerosIn(wanted)
    .filter((at) => settings.has(settingOf(at)))
    .reduce((all, at) => {
      const place = placeIn(all, wanted, at);
      return place && valueAt(all, place) === undefined ? withValue(all, place, valueAt(wanted, at)) : all;
    }, rendered);
}

/** The path in the rendered document of a value of the merged patches. Undefined if a later entry has replaced it. */
export function placeIn(rendered: Mapping, wanted: Mapping, at: Path): Path | undefined {
  const place: Path = [];
  for (const [depth, key] of at.entries()) {
    const found =
      typeof key === 'string'
        ? key
        : positionIn(listOf(valueAt(rendered, place)), listOf(valueAt(wanted, at.slice(0, depth))), key, at[depth - 1]);
    if (found === -1) return undefined;
    place.push(found);
  }
  return place;
}

function positionIn(rendered: unknown[], wanted: unknown[], index: number, list: unknown): number {
  const entry = mapping(wanted[index]);
  const key = MERGED_BY.get(list)?.find((one) => entry[one] !== undefined && entry[one] !== '');
  // Talos' defaults come first.
  if (key === undefined) return Math.max(index + rendered.length - wanted.length, -1);
  const ids = rendered.map((one) => mapping(one)[key]);
  const same = ids.findIndex((id) => isDeepStrictEqual(id, entry[key]));
  // A selector may have lost a part, too.
  const isPart = (id: unknown): boolean =>
    isMapping(id) && isDeepStrictEqual({ ...mapping(entry[key]), ...id }, entry[key]);
  return same >= 0 ? same : ids.findIndex(isPart);
}

function withValue(document: Mapping, place: Path | undefined, value: unknown): Mapping {
  const set = (whole: unknown, [key, ...rest]: Path): unknown => {
    if (key === undefined) return value;
    const inner = set(valueAt(whole, [key]), rest);
    return typeof key === 'number' ? listOf(whole).with(key, inner) : { ...mapping(whole), [key]: inner };
  };
  return place ? mapping(set(document, place)) : document;
}
