import { type Document, type ErrorCode, isScalar, visit, YAMLParseError } from 'yaml';

/*
 * What can be wrong with the text of any YAML file. The parser's own messages quote the text, which may be a password, so none
 * of them is passed on.
 */

const QUOTE = 'If it is text, put it in quotes';

const CAUSES: Partial<Record<ErrorCode, string>> = {
  ALIAS_PROPS: `An alias (*) has an anchor or a tag. ${QUOTE}`,
  BAD_ALIAS: `An alias (*) or an anchor (&) has no name. ${QUOTE}`,
  BAD_DIRECTIVE: 'A line starts with %',
  BAD_DQ_ESCAPE: 'A backslash within double quotes has no meaning. Use single quotes',
  BAD_INDENT: 'The indentation does not fit the lines before, or a bracket is not closed',
  BAD_SCALAR_START: `A value starts with a character that YAML reserves. ${QUOTE}`,
  BLOCK_AS_IMPLICIT_KEY: 'A value has a colon and a space, or the next line is indented too far',
  BLOCK_IN_FLOW: 'A list or mapping within brackets is written without brackets',
  DUPLICATE_KEY: 'A key occurs twice',
  KEY_OVER_1024_CHARS: 'A key is too long',
  MISSING_CHAR: 'A quote, bracket, comma, colon or space is missing',
  MULTILINE_IMPLICIT_KEY: 'A key lacks its colon, or the space after it',
  MULTIPLE_DOCS: 'A second document begins',
  RESOURCE_EXHAUSTION: 'It is nested too deeply',
  TAB_AS_INDENT: 'Tabs are not allowed as indentation',
  TAG_RESOLVE_FAILED: `A value starts with !, or does not fit its tag. ${QUOTE}`,
};

export function yamlErrorText({ code }: { code: ErrorCode }): string {
  return CAUSES[code] ?? `A character is not allowed at this place. ${QUOTE}`;
}

/** Options with which the parser prints nothing, and leaves the keys to `noteDuplicateKeys`. */
export const CAREFUL = { logLevel: 'error', prettyErrors: false, uniqueKeys: false } as const;

/** The parser's own check compares each key with all others, which takes minutes for a large mapping. */
export function noteDuplicateKeys(document: Document): void {
  if (document.errors.some(({ code }) => code === 'RESOURCE_EXHAUSTION')) return;
  visit(document, {
    Map: (_, { items }) => {
      const seen = new Set<unknown>();
      for (const key of items.map((pair) => pair.key).filter(isScalar)) {
        const [start = 0] = key.range ?? [];
        if (seen.has(key.value)) document.errors.push(new YAMLParseError([start, start + 1], 'DUPLICATE_KEY', ''));
        seen.add(key.value);
      }
    },
  });
  document.errors.sort((one, other) => one.pos[0] - other.pos[0]);
}

/** Valid YAML that does not mean what it shows. */
export interface Misreading {
  offset: number;
  expected: string;
  found: string;
  message: string;
}

export const SPACES = {
  expected: 'ordinary spaces',
  found: 'a non-breaking one. Type the spaces of this line again',
  message: 'This line has a non-breaking space, which YAML reads as text. Type its spaces again.',
};

/** Why a text that was copied from a web page is no valid YAML. The parser's errors only follow from these. */
export function copyingCause(text: string): Misreading | undefined {
  const causes = [
    { offset: text.search(/^```/m), ...FENCE },
    { offset: text.search(/^[^#\n]*\u00a0/m), ...SPACES },
  ];
  return causes.find(({ offset }) => offset >= 0);
}

const FENCE = {
  expected: 'YAML',
  found: 'a Markdown fence. Remove the lines with ```',
  message: 'This line is a Markdown fence, not YAML. Remove the lines with ```',
};

export const LOST_VALUE = {
  expected: 'quotes around text that starts with !',
  found: 'none, so the value is empty',
  message: 'This value is empty, because YAML takes text that starts with ! for a tag. Put it in quotes.',
};

export function misreadingsIn(document: Document): Misreading[] {
  const found: Misreading[] = [];
  visit(document, {
    Scalar: (place, { type, tag = '', source = '', range }) => {
      const [offset = 0] = range ?? [];
      if (type !== 'PLAIN') return;
      if (/^!./.test(tag) && source === '') found.push({ offset, ...LOST_VALUE });
      else if ((place === 'key' ? /\u00a0/ : /^\u00a0|^\S*[:-]\u00a0/).test(source)) found.push({ offset, ...SPACES });
    },
  });
  return found;
}
