import { lookupBy } from '@prox-ops/operations/runtime/lookup';
import { isMap, isPair, isScalar, isSeq, parseDocument, visit } from 'yaml';
import type { Document, LineCounter, Pair, Scalar } from 'yaml';
import { plainValue, type PlainScalar } from './plainScalar';
import { lettersOf, wordAmong } from './typed';
import { CAREFUL, noteDuplicateKeys, yamlErrorText } from './yamlProblems';

/** A value without quotes whose text is lost when it is read: `020`, `1.10`, a date. */
export interface RespelledValue {
  /** From the top of the file. */
  at: string[];
  typed: string;
  value: PlainScalar;
  /** Whether YAML 1.2, and so an editor, reads another value. */
  disputed: boolean;
}

/** Parses YAML as Pulumi does. Never print the document: change the text with `withValue`. */
export function readYaml(text: string, lineCounter?: LineCounter): { document: Document; respelled: RespelledValue[] } {
  const document = parseDocument(text, {
    ...CAREFUL,
    schema: 'core',
    merge: true,
    ...(lineCounter && { lineCounter }),
  });
  noteDuplicateKeys(document);
  const isEmptyRest = (offset: number): boolean =>
    text
      .slice(offset)
      .replaceAll(/^---|#.*/gm, '')
      .trim() === '';
  document.errors = document.errors.filter(({ code, pos }) => code !== 'MULTIPLE_DOCS' || !isEmptyRest(pos[0]));
  const respelled: RespelledValue[] = [];
  visit(document, {
    // For Pulumi, a colon before a comma or a bracket is part of the text: `[fd00::]` is a list of one address.
    Map: (_, { flow, items, range }) => {
      for (const { key } of flow === true ? items : []) {
        if (!isScalar(key) || key.type !== 'PLAIN' || !key.range) continue;
        if (!/^:[,\]}]/.test(text.slice(key.range[1], key.range[1] + 2))) continue;
        key.value = key.source = `${key.source}:`;
        if (text[range?.[0] ?? 0] !== '{') return key;
      }
      return undefined;
    },
    Scalar: (_, node, parents) => {
      if (!hasImpliedType(node)) return;
      const typed = node.source ?? '';
      const value = plainValue(typed);
      const disputed = value !== node.value;
      node.value = value;
      if (value !== null && String(value) !== typed)
        respelled.push({ at: pathOf([...parents, node]), typed, value, disputed });
    },
  });
  return { document, respelled };
}

/** Whether the text of a scalar decides what it is. The key `<<` is a symbol. */
export function hasImpliedType({ tag = '!', type, value }: Scalar): boolean {
  return typeof value !== 'symbol' && (tag === '!' ? type === 'PLAIN' : /:(int|float|timestamp)$/.test(tag));
}

/** Helm and kubectl read YAML 1.1, where `no` and `off` without quotes are false. As text, a chart would take them for true. */
export function readOldBooleans(document: Document): void {
  visit(document, {
    Scalar: (place, node) => {
      if (place === 'key' || !hasImpliedType(node)) return;
      if (/^([yY]|[yY]es|YES|[oO]n|ON)$/.test(node.source ?? '')) node.value = true;
      if (/^([nN]|[nN]o|NO|[oO]ff|OFF)$/.test(node.source ?? '')) node.value = false;
    },
  });
}

function pathOf(nodes: unknown[]): string[] {
  return nodes.flatMap((node, index) => {
    if (isSeq(node)) return [String(node.items.indexOf(nodes[index + 1]))];
    return isPair(node) ? [keyOf(node)] : [];
  });
}

function keyOf({ key }: Pair): string {
  return isScalar(key) ? String(key.value) : '';
}

const pairsByLetters = lookupBy<Pair>((pair) => [lettersOf(keyOf(pair))]);

/** The entry of a mapping, however its key is spelled. */
export function pairOf(node: unknown, key: string): Pair | undefined {
  const pairs = isMap(node) ? pairsByLetters(node.items, [lettersOf(key)]) : [];
  const typed = wordAmong(key, pairs.map(keyOf));
  return pairs.find((pair) => keyOf(pair) === typed);
}

/** Twice what the API of Talos accepts. */
const MOST_CHARACTERS = 64 * 2 ** 20;

/** The values, with a copy for each alias. @throws Error for aliases and merge keys that cannot be resolved. */
export function contentOf(document: Document): unknown {
  let size = 0;
  // JSON has already turned a Buffer into an object when it calls this.
  function counted(this: Record<string, unknown>, key: string): unknown {
    const value = withoutTag(this[key]);
    size += typeof value === 'string' ? value.length : 1;
    if (size > MOST_CHARACTERS) throw new RangeError('The aliases expand to too much data.');
    return value;
  }
  return JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 1000 }), counted));
}

/** What the Go libraries of Pulumi, Talos and Helm make of `!!binary`, `!!set` and `!!omap`. */
function withoutTag(value: unknown): unknown {
  if (Buffer.isBuffer(value)) return value.toString();
  if (value instanceof Set) return Object.fromEntries([...value].map((key) => [String(key), null]));
  return value instanceof Map ? [...value].map(([key, inner]: unknown[]) => ({ [String(key)]: inner })) : value;
}

/** The values that Pulumi reads from a text. @throws Error if it is not YAML. */
export function yamlValue(text: string): unknown {
  const { document } = readYaml(text);
  if (document.errors[0]) throw new Error(yamlErrorText(document.errors[0]));
  return contentOf(document);
}
