import { isDeepStrictEqual } from 'node:util';
import { contains, formatPath, parsePath, type Path } from '../../../lab/plugins/protocol/paths.js';

type Properties = Record<string, unknown>;

/** `news` with the values that `olds` has at these paths. A star matches nothing, as in the bridge. */
export function keeping(paths: string[], olds: Properties, news: Properties): Properties {
  return paths.reduce((all, path) => keepingAt(parsePath(path), olds, all) as Properties, news);
}

function keepingAt([step, ...rest]: Path, old: unknown, next: unknown): unknown {
  if (step === undefined) return old;
  if (!isNested(next)) return next;
  const value = keepingAt(rest, isNested(old) ? old[step] : undefined, next[step]);
  if (value === next[step]) return next;
  return Object.assign(Array.isArray(next) ? [] : {}, next, { [step]: value });
}

/** The paths of all values that differ. For the bridge, an empty value is an absent one. */
export function differingPaths(old: unknown, next: unknown, path: Path = []): string[] {
  if (isDeepStrictEqual(old || undefined, next || undefined)) return [];
  if (!isNested(old) || !isNested(next)) return isEmpty(old) && isEmpty(next) ? [] : [formatPath(path)];
  return Object.keys({ ...old, ...next }).flatMap((key) =>
    differingPaths(old[key], next[key], [...path, Array.isArray(next) ? Number(key) : key]),
  );
}

/** Whether one of the paths is one of these properties, or a part of one. */
export function touches(paths: string[], properties: string[]): boolean {
  return paths.map(parsePath).some((path) => properties.some((property) => contains(parsePath(property), path)));
}

function isEmpty(value: unknown): boolean {
  return !value || (Array.isArray(value) && value.length === 0);
}

function isNested(value: unknown): value is Properties {
  return typeof value === 'object' && value !== null;
}
