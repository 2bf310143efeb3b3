import { createHash } from 'node:crypto';
import { mapValues } from 'es-toolkit/object/mapValues';
import { isMapping, type Mapping } from '../reading/values';

/*
 * The YAML library of Talos' renderer drops the indentation at the start of some texts, or writes what it cannot read again.
 * So it gets a word in place of such a text, and the text takes that word's place in its result.
 */

const PREFIX = 'prox-ops-text-';

/** @param isInList the text is an entry of a list, or a field of one. */
function isAlteredByRenderer(text: string, isInList: boolean): boolean {
  // It writes this without quotes, which makes it the merge key.
  if (text === '<<') return true;
  // It takes these for line ends, and indents what follows.
  if (/[\u2028\u2029]/.test(text)) return true;
  // The library of Talos 1.13 quoted these, and running nodes have those bytes.
  if (text.includes('\n') && / \n| $/.test(text)) return true;
  const isBlock = text.includes('\n') && /\S/.test(text);
  return isBlock && (/^\n*\t|^\n+ /.test(text) || (isInList && text.startsWith(' ')));
}

/** @returns the patches for the renderer, and the texts by their stand-ins. */
export function withStandIns(patches: object[]): { patches: Mapping[]; texts: Map<string, string> } {
  const texts = new Map<string, string>();
  const replaced = (value: unknown, belowList: number): unknown => {
    if (Array.isArray(value)) return value.map((entry) => replaced(entry, 0));
    if (isMapping(value))
      return mapValues(value, (inner, key) => (isExpression(key, inner) ? inner : replaced(inner, belowList + 1)));
    if (typeof value !== 'string' || !isAlteredByRenderer(value, belowList <= 1)) return value;
    const word = PREFIX + createHash('sha256').update(value).digest('hex');
    texts.set(word, value);
    return word;
  };
  return { patches: patches.map((patch) => replaced(patch, Infinity) as Mapping), texts };
}

/** Replaces the stand-ins of these patches in a rendered configuration. */
export function withoutStandIns(rendered: string, patches: object[]): string {
  return withStandIns(patches)
    .texts.entries()
    .reduce((all, [word, text]) => all.replaceAll(word, () => quoted(text)), rendered);
}

/** Talos compiles a selector, so a stand-in would be refused. */
function isExpression(key: string, value: unknown): boolean {
  return key === 'match' && typeof value === 'string';
}

/** The characters that YAML escapes with one letter, and those letters. */
const [ESCAPED, LETTERS] = ['\0\x07\b\t\n\v\f\r\x1b"\\\x85\u2028\u2029', '0abtnvfre"\\NLP'];

/** In double quotes, byte for byte as the library writes them. */
function quoted(text: string): string {
  const escape = (character: string): string => {
    if (ESCAPED.includes(character)) return `\\${LETTERS.charAt(ESCAPED.indexOf(character))}`;
    const digits = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
    const [letter, width] = digits.length <= 2 ? ['x', 2] : digits.length <= 4 ? ['u', 4] : ['U', 8];
    return `\\${letter}${digits.padStart(width, '0')}`;
  };
  return `"${text.replaceAll(/["\\\u2028\u2029\ufeff]|[^ -~\xa0-\ud7ff\ue000-\ufffd]/gu, escape)}"`;
}
