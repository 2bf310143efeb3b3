import { parseDocument, Scalar, type ScalarTag, type Tags } from 'yaml';

type Stringify = NonNullable<ScalarTag['stringify']>;
type Context = Parameters<Stringify>[1];

/** Go's readers refuse these characters, or take them for line ends. The library writes them as they are. */
const NEEDS_ESCAPE = /[\x7f-\x9f\u2028\u2029\ufffe\uffff]/g;

/** Go's readers take this tab for the indentation of the block. */
const BLOCK_WITH_TAB = /^[|>][-+]?\n[ \n]*\t/;

/**
 * The option `customTags` for all YAML that is written. The library alters some texts: for example, it adds an empty line
 * before a line of spaces when it folds. Such a text gets another style. All others keep the library's, because digests and
 * stored configurations have those bytes.
 */
export function exactTexts(tags: Tags): Tags {
  return tags.map((tag) =>
    typeof tag === 'object' && tag.tag === 'tag:yaml.org,2002:str' && tag.collection === undefined && tag.stringify
      ? { ...tag, stringify: checked(tag.stringify) }
      : tag,
  );
}

function checked(stringify: Stringify): Stringify {
  return (node, context, ...callbacks) => {
    const text = String(node.value);
    if (text.search(NEEDS_ESCAPE) >= 0 || (text === '<<' && context.implicitKey)) return escapedText(text);
    const usual = stringify(node, context, ...callbacks);
    if (readsAs(text, usual, context)) return usual;
    const block = Object.assign(new Scalar(text), { type: Scalar.BLOCK_LITERAL });
    const literal = stringify(block, context, ...callbacks);
    return readsAs(text, literal, context) ? literal : escapedText(text);
  };
}

/** One line, which means the same in every place and to every reader. */
export function escapedText(text: string): string {
  return JSON.stringify(text).replaceAll(
    NEEDS_ESCAPE,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function readsAs(text: string, written: string, { indent }: Context): boolean {
  if (!written.includes('\n')) return true;
  // A fold may split an emoji, which no file can then hold.
  if (!written.isWellFormed() || BLOCK_WITH_TAB.test(written)) return false;
  // The lines of a value are indented by two spaces more than its key.
  const sample = indent === '' ? written : `${indent.slice(2)}key: ${written}`;
  const document = parseDocument(`${sample}\n`, { schema: 'failsafe', logLevel: 'silent' });
  return document.errors.length === 0 && document.getIn(indent === '' ? [] : ['key']) === text;
}
