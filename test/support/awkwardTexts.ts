import * as fc from 'fast-check';

const LAYOUT = ['\n', '\n', '\n', ' ', '  ', '\t', 'a', 'key: value', 'some words '.repeat(9), 'x'.repeat(77)];
const SIGNS = ['#', ' # ', '---', '...', '- ', ': ', '"', "'", '\\', '%', '|', '>', '{', ']', ',', '?', '*', '!', '<<'];
const WORDS = ['~', 'yes', '0644', '1_0', '2026-03-04', '$&', '😀', 'é', '\r\n'];
const UNSEEN = ['\r', '\x1b', '\x7f', '\x85', '\u00a0', '\u2028', '\ufeff'];

/** Texts of long lines, white space, and what means something in YAML. */
export const awkwardText: fc.Arbitrary<string> = fc
  .array(
    fc.oneof(
      { weight: 12, arbitrary: fc.constantFrom(...LAYOUT) },
      { weight: 4, arbitrary: fc.constantFrom(...SIGNS, ...WORDS) },
      { weight: 1, arbitrary: fc.constantFrom(...UNSEEN) },
    ),
    { minLength: 1, maxLength: 12 },
  )
  .map((pieces) => pieces.join(''));

/** Like the output of `helm template`, it has a long line and a line of spaces. */
export const FROM_HELM = `# ${'A long comment. '.repeat(8).trim()}\nmetadata:\n  name: cni\n  \n\n---\nkind: ServiceAccount\n`;
