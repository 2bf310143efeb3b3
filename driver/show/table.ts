import Table from 'cli-table3';
import { chunk } from 'es-toolkit/array/chunk';
import { terminalWidth, unbreakable, wrapped } from '../../tools/print';

type Cell = string | number;

/** A narrower column of wrapped text is hard to read. */
const NARROWEST = 14;
/** A longer table starts again with its titles, because cli-table3 compares each cell with those of all earlier rows. */
const MOST_ROWS = 200;

/** A table that fits the terminal. Long cells wrap between words. If that is not enough, each row becomes a paragraph. */
export function textTable(columns: string[], rows: Cell[][], width = terminalWidth()): string {
  const all = [columns, ...rows].map((row) => row.map(String));
  const isUsed = columns.map((_, column) => all.some((row) => row[column]));
  const cells = all.map((row) => row.filter((_, column) => isUsed[column]));
  const [head = []] = cells;
  const longest = (partsOf: (line: string) => string[]): number[] =>
    head.map((_, column) =>
      Math.max(...cells.flatMap((row) => (row[column] ?? '').split('\n').flatMap(partsOf)).map(({ length }) => length)),
    );
  const [widths, words] = [
    longest((line) => [line]),
    longest((line) => unbreakable(line).map((piece) => piece.trim())),
  ];
  // The last column of the terminal stays free: the live view cuts a line that fills it.
  for (let excess = widths.reduce((sum, one) => sum + one + 3, 2) - width; excess > 0; excess -= 1) {
    const shrinkable = widths.map((one, column) => (one > Math.max(NARROWEST, words[column] ?? 0) ? one : 0));
    const widest = Math.max(...shrinkable);
    if (widest === 0)
      return cells
        .slice(1)
        .map((row) => paragraph(head, row, width - 1))
        .join('\n\n');
    widths[shrinkable.indexOf(widest)] = widest - 1;
  }
  const [titles = [], ...body] = cells.map((row) => row.map((cell, column) => wrapped(cell, widths[column], 0)));
  const draw = (part: string[][]): string => {
    const table = new Table({ head: titles, style: { head: [], border: [], compact: true } });
    table.push(...part);
    return table.toString();
  };
  return chunk(body, MOST_ROWS).map(draw).join('\n') || draw([]);
}

function paragraph(head: string[], row: string[], width: number): string {
  const indent = Math.max(...head.map(({ length }) => length)) + 2;
  return row
    .flatMap((cell, column) =>
      cell === '' ? [] : [wrapped((head[column] ?? '').padEnd(indent) + cell, width, indent)],
    )
    .join('\n');
}
