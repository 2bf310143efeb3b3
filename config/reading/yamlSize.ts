import { Lexer } from 'yaml';

const DOCUMENTS = 2000;
/** A key with its value, indentation and comment has about this many tokens. */
const TOKENS_OF_KEY = 10;
/** The parser needs 40 bytes for each character in double quotes. Other text costs almost nothing. */
const QUOTED = 8_000_000;

/** What a token counts as. */
const KINDS = new Map([
  [':', 'keys'],
  ['-', 'list entries'],
  [',', 'list entries'],
  ['---', 'documents'],
]);

/**
 * Parsing takes seconds and hundreds of MiB for each MiB of short values. Counting stops at the limit, and keeps nothing.
 * @param entries the most keys, and the most list entries. @returns the limit that the text exceeds: '2,000 documents'.
 */
export function exceededLimit(text: string, entries: number): string | undefined {
  const limits: Record<string, number> = { documents: DOCUMENTS, 'words, spaces and lines': entries * TOKENS_OF_KEY };
  const counts: Record<string, number> = {};
  let quoted = 0;
  for (const token of new Lexer().lex(text)) {
    if (token.startsWith('"')) quoted += token.length;
    if (quoted > QUOTED) return `${QUOTED.toLocaleString('en')} characters in double quotes`;
    const kind = KINDS.get(token) ?? 'words, spaces and lines';
    const limit = limits[kind] ?? entries;
    counts[kind] = (counts[kind] ?? 0) + 1;
    if (counts[kind] > limit) return `${limit.toLocaleString('en')} ${kind}`;
  }
  return undefined;
}
