import { createHash } from 'node:crypto';
import { escapedText } from '@prox-ops/operations/runtime/exactTexts';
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
  const isBlock = text.includes('\n') && /\S/.test(text) && !/ \n| $/.test(text);
  return isBlock && (/^\n*\t|^\n+ /.test(text) || (isInList && text.startsWith(' ')));
}

/** @returns the patches for the renderer, and the texts by their stand-ins. */
export function withStandIns(patches: object[]): { patches: Mapping[]; texts: Map<string, string> } {
  const texts = new Map<string, string>();
  const replaced = (value: unknown, belowList: number): unknown => {
    if (Array.isArray(value)) return value.map((entry) => replaced(entry, 0));
    if (isMapping(value)) return mapValues(value, (inner) => replaced(inner, belowList + 1));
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
    .reduce((all, [word, text]) => all.replaceAll(word, () => escapedText(text)), rendered);
}
