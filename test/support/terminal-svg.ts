/** Size of one character cell and of the window around the text, in SVG units. */
const CELL = { width: 8.4, height: 19 };
const TITLE_BAR = 34;
const PADDING = 16;

/** SVG attributes for the codes of `styleText`. Any other code resets the style. */
const STYLES: Record<string, string> = {
  1: 'font-weight="bold"',
  2: 'fill="#7d8590"',
  31: 'fill="#ff7b72"',
  32: 'fill="#3fb950"',
  33: 'fill="#d29922"',
  36: 'fill="#39c5cf"',
};
const CODE = new RegExp(`${String.fromCharCode(27)}\\[(\\d+)m`);

/** A terminal window with the text, as an SVG without embedded fonts or scripts. */
export function terminalSvg(title: string, text: string, columns: number): string {
  const lines = text.split('\n');
  const width = Math.ceil(columns * CELL.width + 2 * PADDING);
  const height = TITLE_BAR + lines.length * CELL.height + 2 * PADDING - 6;
  const buttons = ['#ff5f57', '#febc2e', '#28c840'].map(
    (colour, index) => `  <circle cx="${20 + index * 20}" cy="17" r="6" fill="${colour}"/>`,
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `  <title>${escaped(title)}</title>`,
    `  <rect width="${width}" height="${height}" rx="10" fill="#0d1117"/>`,
    `  <path d="M0 ${TITLE_BAR}V10A10 10 0 0 1 10 0H${width - 10}A10 10 0 0 1 ${width} 10V${TITLE_BAR}Z" fill="#21262d"/>`,
    ...buttons,
    `  <g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="14" fill="#e6edf3" xml:space="preserve">`,
    ...lines.flatMap((line, index) => spans(line, TITLE_BAR + PADDING + 10 + index * CELL.height)),
    '  </g>',
    '</svg>',
    '',
  ].join('\n');
}

/** Positions text and symbols separately: a symbol from a fallback font may have another width. */
function spans(line: string, y: number): string[] {
  let start = 0;
  let style = '';
  return line.split(CODE).flatMap((part, index) => {
    if (index % 2 === 1) {
      style = STYLES[part] ?? '';
      return [];
    }
    const runs = [...part.matchAll(/[!-~]([ -~]*[!-~])?|[^ -~]+/g)];
    const texts = runs.map(({ 0: text, index: column }) => {
      const x = (PADDING + (start + column) * CELL.width).toFixed(1);
      return `    <text x="${x}" y="${y}"${style && ` ${style}`}>${escaped(text)}</text>`;
    });
    start += part.length;
    return texts;
  });
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
