const END = '<!-- end -->';

function beginOf(script: string): string {
  return `<!-- begin: npm run ${script} -->`;
}

/** The part of a page that an npm script generates. @throws Error when the page has no such part */
export function generatedPart(page: string, script: string): string {
  const begin = beginOf(script);
  const [start, end] = [page.indexOf(begin), page.indexOf(END, page.indexOf(begin))];
  if (start < 0 || end < start)
    throw new Error(`expected ${begin} followed by ${END}, found one missing or the order reversed`);
  return page.slice(start + begin.length, end).trim();
}

/** The page with a new generated part. */
export function withGeneratedPart(page: string, script: string, part: string): string {
  const begin = beginOf(script);
  return `${page.slice(0, page.indexOf(begin) + begin.length)}\n\n${part}\n\n${page.slice(page.indexOf(END, page.indexOf(begin)))}`;
}

/** Names as code, in alphabetical order. */
export function codeList(names: string[]): string {
  const sorted = names.toSorted((left, right) => left.localeCompare(right, 'en'));
  return sorted.map((name) => `\`${name}\``).join(', ');
}

/** A table, aligned as prettier does it. */
export function markdownTable([head = [], ...rows]: string[][]): string {
  const widths = head.map((_, column) => Math.max(...[head, ...rows].map((row) => row[column]?.length ?? 0)));
  const line = (row: string[]) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`;
  return [line(head), line(widths.map((width) => '-'.repeat(width))), ...rows.map(line)].join('\n');
}
