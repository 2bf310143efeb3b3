import { isDeepStrictEqual } from 'node:util';
import {
  isCollection,
  isMap,
  isNode,
  isSeq,
  visit,
  type Document,
  type Node,
  type Pair,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { escapedText } from '@prox-ops/operations/runtime/exactTexts';
import { plainValue } from '../../config/reading/plainScalar';
import { wordAmong } from '../../config/reading/typed';
import { isMapping, mapping, valueAt, withValueAt } from '../../config/reading/values';
import { contentOf, pairOf, readYaml, yamlValue } from '../../config/reading/yaml';
import { CommandError } from '../run/exit';
import {
  endOf,
  indentOf,
  lineEnd,
  lineOfEntry,
  lineStart,
  nextLine,
  spliced,
  startOf,
  withLinesAfter,
} from './yamlText';

/*
 * The parser says where each key and value is in the text, and an edit replaces only those characters. These offsets belong
 * to the text that was parsed, so several edits run from the end of the text to its start. Every result is parsed again, and
 * is used only if it means exactly what was wanted.
 */

export type YamlEdit = [path: string[], value: unknown];

export function withValue(text: string, path: string[], value: unknown): string {
  return withValues(text, [[path, value]]);
}

/**
 * Sets values in YAML, or removes those that are undefined. All other text is kept, which printing a parsed document would
 * not do. No other value changes, also if an alias shares an edited one.
 * @throws CommandError if that is not possible.
 */
export function withValues(text: string, edits: YamlEdit[]): string {
  const { document } = readYaml(text);
  const before = contentOf(document);
  let wanted = before;
  const paths = edits.flatMap(([path, value]) => {
    // The path as this file spells its keys.
    const at: string[] = [];
    for (const key of path) at.push(wordAmong(key, Object.keys(mapping(valueAt(wanted, at)))) ?? key);
    if (isDeepStrictEqual(valueAt(wanted, at), value)) return [];
    wanted = withValueAt(wanted, at, value);
    return [at];
  });
  const [first] = paths;
  if (!first) return text;
  const edited = fromTheEnd(text, document, paths).reduce(
    (result, at) => written(result, document.contents, at, wanted, before),
    text,
  );
  if (means(edited, wanted)) return edited;
  // Two edits touch the same characters, or an alias shares an edited value.
  const half = Math.floor(edits.length / 2);
  if (half > 0) return withValues(withValues(text, edits.slice(0, half)), edits.slice(half));
  for (const other of unsharedEdits(text, document, first, wanted)) if (means(other, wanted)) return other;
  throw new CommandError(
    `prox-ops cannot change ${first.join('.')} without changing other values of the file. Edit the file yourself.`,
  );
}

/** A mapping ends where its last value does. What is added to the mapping comes behind that value, so it is written first. */
function fromTheEnd(text: string, document: Document, paths: string[][]): string[][] {
  const places = paths.toReversed().map((at) => {
    const along = [document.contents, ...nodesAlong(document, at)].filter(isNode);
    return { at, end: endOf(text, along.at(-1)), depth: along.length };
  });
  return places.sort((a, b) => b.end - a.end || a.depth - b.depth).map(({ at }) => at);
}

function means(text: string, wanted: unknown): boolean {
  return orUndefined(() => isDeepStrictEqual(yamlValue(text), wanted)) ?? false;
}

/** Ways to make a change after the value is separated from its aliases, the smallest first. */
function* unsharedEdits(text: string, document: Document, at: string[], wanted: unknown): Generator<string> {
  for (const unshared of [anchorMovedIn(text, document, at), aliasesWrittenOut(text, document, at)])
    yield written(unshared, readYaml(unshared).document.contents, at, wanted);
  // A key that `<<` adds can only be removed by writing its mapping out.
  const unshared = aliasesWrittenOut(text, document, at.slice(0, -1));
  yield written(unshared, readYaml(unshared).document.contents, at.slice(0, -1), wanted);
}

/** Follows the path down from this mapping, and adds, removes or replaces the entry at its end, so that it is as in `wanted`. */
function written(text: string, map: unknown, [key, ...rest]: string[], wanted: unknown, before?: unknown): string {
  if (!isMap(map) || key === undefined) return text;
  const value = valueAt(wanted, [key]);
  const pair = pairOf(map, key);
  if (!pair) return value === undefined ? text : added(text, map, `${inline(key)}: ${inline(value)}`);
  if (value === undefined) return removed(text, map, pair);
  if (rest.length > 0 && isMap(pair.value) && Object.keys(mapping(value)).length > 0)
    return written(text, pair.value, rest, value, valueAt(before, [key]));
  return rewritten(text, pair.value, valueAt(before, [key]), value) ?? replaced(text, pair, value);
}

/** Writes the whole value of a key on its line. */
function replaced(text: string, pair: Pair, value: unknown): string {
  const [start, end] = [startOf(pair.value), endOf(text, pair)];
  const isEmpty = start >= end;
  const isBelowKey = isCollection(pair.value) && pair.value.flow !== true;
  if (isEmpty || isBelowKey) return spliced(text, endOf(text, pair.key), end, `: ${inline(value)}`);
  // `talos: 'v1.13.8'` keeps its quotes.
  const quote = typeof value === 'string' && inline(value) === value ? /["']/.exec(text.charAt(start))?.[0] : undefined;
  return spliced(text, start, end, [quote, inline(value), quote].join(''));
}

/** Adds `key: value` after the last entry of a mapping. */
function added(text: string, map: YAMLMap, entry: string): string {
  const last = map.items.at(-1);
  if (!last) return spliced(text, startOf(map), endOf(text, map), `{ ${entry} }`);
  const end = endOf(text, last);
  if (map.flow === true) return spliced(text, end, end, `, ${entry}`);
  return withLinesAfter(text, end, [indentOf(text, last.key) + entry]);
}

/** Changes a list or a mapping entry by entry, so that the others keep their comments. Undefined: it must be written whole. */
function rewritten(text: string, node: unknown, before: unknown, wanted: unknown): string | undefined {
  if (!isCollection(node) || node.items.length === 0) return undefined;
  if (isSeq(node) && Array.isArray(before) && Array.isArray(wanted)) return listRewritten(text, node, before, wanted);
  if (!isMap(node) || !isMapping(before) || !isMapping(wanted)) return undefined;
  const isChanged = (key: string): boolean => !isDeepStrictEqual(before[key], wanted[key]);
  const keys = Object.keys({ ...before, ...wanted }).filter(isChanged);
  const pairs = keys.flatMap((key) => pairOf(node, key) ?? []);
  // Removing the line `- name: a` would remove the dash, too. In `{ a: 1, b: 2 }`, both removals would take the same comma.
  const gone = keys.filter((key) => wanted[key] === undefined).map((key) => pairOf(node, key));
  if (gone.includes(node.items[0]) || (node.flow === true && gone.length > 1)) return undefined;
  const entries = keys.filter((key) => !pairOf(node, key)).map((key) => `${inline(key)}: ${inline(wanted[key])}`);
  const longer = entries.reduceRight((edited, entry) => added(edited, node, entry), text);
  return node.items.reduceRight((edited, pair) => {
    const key = keys.find((one) => pairs.includes(pair) && pairOf(node, one) === pair);
    return key === undefined ? edited : written(edited, node, [key], wanted, before);
  }, longer);
}

function listRewritten(text: string, list: YAMLSeq, before: unknown[], wanted: unknown[]): string | undefined {
  const { items, flow } = list;
  if (wanted.length === 0) return undefined;
  const positions = matchEntries(before, wanted);
  /** The position in `wanted` that follows those of the first so many entries. */
  const positionAfter = (count: number): number =>
    (positions.slice(0, count).findLast((one) => one !== undefined) ?? -1) + 1;
  const further = wanted.slice(positionAfter(positions.length));
  // In `[a, b]`, an entry has no line that could be removed, or above which one could be inserted.
  if (flow === true && positions.some((one, index) => one !== index)) return undefined;
  const linesOf = (values: unknown[]): string =>
    values.map((value) => `${indentOf(text, list)}- ${inline(value)}${lineEnd(text)}`).join('');
  let edited = further.length === 0 ? text : appended(text, list, further.map(inline));
  for (const [index, item] of [...items.entries()].reverse()) {
    const [position, line] = [positions[index], lineOfEntry(text, item)];
    if (position === undefined) {
      edited = spliced(edited, line, nextLine(text, endOf(text, item)), '');
      continue;
    }
    if (!isDeepStrictEqual(before[index], wanted[position]))
      edited =
        rewritten(edited, item, before[index], wanted[position]) ??
        spliced(edited, startOf(item), endOf(text, item), inline(wanted[position]));
    // New entries go right below the previous one, so that a comment above this one stays with it.
    const above = index === 0 ? line : nextLine(text, endOf(text, items[index - 1]));
    edited = spliced(edited, above, above, linesOf(wanted.slice(positionAfter(index), position)));
  }
  return edited;
}

/**
 * For each entry, its position in the wanted list, or undefined if it is removed. From `[a, b, c]` to `[a, x, c]`, `b` counts as
 * edited: `[0, 1, 2]`. To `[a, c]`, it is removed: `[0, undefined, 1]`.
 */
function matchEntries(before: unknown[], wanted: unknown[]): (number | undefined)[] {
  let next = 0;
  return before.map((entry, index) => {
    const same = wanted.findIndex((one, position) => position >= next && isDeepStrictEqual(one, entry));
    const isTaken = before.slice(index + 1).some((later) => isDeepStrictEqual(later, wanted[next]));
    const editedInto = next < wanted.length && !isTaken ? next : undefined;
    const position = same >= 0 ? same : editedInto;
    if (position !== undefined) next = position + 1;
    return position;
  });
}

function appended(text: string, list: YAMLSeq, entries: string[]): string {
  const end = endOf(text, list.items.at(-1));
  if (list.flow === true) return spliced(text, end, end, `, ${entries.join(', ')}`);
  const lines = entries.map((entry) => `${indentOf(text, list)}- ${entry}`);
  return withLinesAfter(text, end, lines);
}

/** Removes an entry with its lines. If it shares a line, as in `{ a: 1, b: 2 }`, it goes with one comma. */
function removed(text: string, { flow, items }: YAMLMap, pair: Pair): string {
  const [start, end] = [startOf(pair.key), endOf(text, pair)];
  const [line, next] = [lineStart(text, start), nextLine(text, end)];
  const around = text.slice(line, start) + text.slice(end, next);
  const hasOnlyCommaOrComment = /^[\s,]*(#.*\s*)?$/.test(around);
  if (flow !== true || hasOnlyCommaOrComment) return spliced(text, line, next, '');
  const [previous, following] = [items[items.indexOf(pair) - 1], items[items.indexOf(pair) + 1]];
  if (previous) return spliced(text, endOf(text, previous), end, '');
  return spliced(text, start, following ? startOf(following.key) : end, '');
}

/** `a: &x { … }` becomes `a: { <<: &x { … } }`: then `a` can get a key that the aliases of `x` do not get. */
function anchorMovedIn(text: string, document: Document, at: string[]): string {
  // The mapping that has the edited key.
  const map = nodesAlong(document, at)[at.length - 2];
  if (!isMap(map) || map.anchor === undefined) return text;
  const [start, end] = [text.lastIndexOf(`&${map.anchor}`, startOf(map)), endOf(text, map)];
  const shared = `<<: ${text.slice(start, end)}`;
  if (map.flow === true) return spliced(text, start, end, `{ ${shared} }`);
  const block = lineEnd(text) + indentOf(text, map.items[0]?.key) + shared.replaceAll(/\n(?=.)/g, '\n  ');
  return spliced(text, text.slice(0, start).trimEnd().length, end, block);
}

/** Replaces the aliases that share the value at the path, or a part of it, by their values. */
function aliasesWrittenOut(text: string, document: Document, at: string[]): string {
  const along = nodesAlong(document, at);
  const shared = new Set(along);
  const target = along.at(-1);
  if (isNode(target)) visit(target, (_, node) => void shared.add(node));
  const aliases: Node[] = [];
  visit(document, { Alias: (_, alias) => void (shared.has(alias.resolve(document)) && aliases.push(alias)) });
  return aliases.reduceRight(
    (edited, alias) => spliced(edited, startOf(alias), endOf(text, alias), inline(alias.toJS(document))),
    text,
  );
}

/** The value of each key of the path. */
function nodesAlong({ contents }: Document, at: string[]): unknown[] {
  let node: unknown = contents;
  return at.map((key) => (node = pairOf(node, key)?.value));
}

/** One line that means the same in a block and between brackets. */
function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`;
  if (isMapping(value)) {
    const entries = Object.entries(value).map(([key, inner]) => `${inline(key)}: ${inline(inner)}`);
    return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
  }
  if (typeof value !== 'string') return JSON.stringify(value);
  // `local-lvm` needs no quotes. `a, b` would be two entries, `a:` a key, and `true` no text.
  return /^\w[\w./+=:-]*(?<!:)$/.test(value) && plainValue(value) === value ? value : escapedText(value);
}
