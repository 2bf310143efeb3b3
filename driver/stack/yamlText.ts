import { isCollection, isNode, isPair } from 'yaml';

/*
 * Where the nodes of a parsed document are in its text. An offset counts characters, and an end is exclusive:
 *
 *     cores: 4   # a comment
 *   ^        ^^             ^
 *   |        |endOf         nextLine, behind the line end
 *   |        startOf
 *   lineStart
 */

export function startOf(node: unknown): number {
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

/** Without the comments and the line end after it. The parser counts those to a block, so this asks for its last entry. */
export function endOf(text: string, node: unknown): number {
  if (isPair(node)) return endOf(text, node.value ?? node.key);
  if (isCollection(node) && node.flow !== true) return endOf(text, node.items.at(-1));
  const end = isNode(node) ? (node.range?.[1] ?? text.length) : 0;
  return end - (['\r\n', '\n'].find((ending) => text.endsWith(ending, end))?.length ?? 0);
}

export function lineStart(text: string, offset: number): number {
  return text.lastIndexOf('\n', offset) + 1;
}

/** The start of the next line, or the end of the text. */
export function nextLine(text: string, offset: number): number {
  return text.indexOf('\n', offset) + 1 || text.length;
}

/** The start of the line that has the dash of a list's entry. */
export function lineOfEntry(text: string, item: unknown): number {
  return lineStart(text, text.lastIndexOf('-', startOf(item) - 1));
}

/** The spaces at the start of the node's first line. */
export function indentOf(text: string, node: unknown): string {
  return /^ */.exec(text.slice(lineStart(text, startOf(node))))?.[0] ?? '';
}

/** The line end that this file uses. */
export function lineEnd(text: string): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}

/** Replaces the characters from `start` to `end`. If both are the same, it inserts. */
export function spliced(text: string, start: number, end: number, part: string): string {
  return text.slice(0, start) + part + text.slice(end);
}

/** Inserts lines below the one that has this offset. A file without a last line end stays so. */
export function withLinesAfter(text: string, offset: number, lines: string[]): string {
  const next = nextLine(text, offset);
  const block = lines.join(lineEnd(text));
  return spliced(text, next, next, text[next - 1] === '\n' ? block + lineEnd(text) : lineEnd(text) + block);
}
