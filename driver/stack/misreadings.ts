import type { Mismatch } from '@prox-ops/operations/runtime/errors';
import { visit, type Document } from 'yaml';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { Problem } from '../../config/problem';
import { valueAt } from '../../config/reading/values';
import type { RespelledValue } from '../../config/reading/yaml';
import { copyingCause, SPACES } from '../../config/reading/yamlProblems';

/** What is wrong at a position in the text. */
export type TextProblem = Mismatch & { offset: number };

/** Causes that the message of a YAML reader misses. */
const CAUSES: (Mismatch & { pattern: RegExp; onlyIfBroken?: true })[] = [
  {
    pattern: /\r(?![\r\n]|$)/,
    expected: 'lines that end with LF or CRLF',
    found: 'only CR. Save the file with LF',
    message: 'The lines of this file end with CR, which Pulumi cannot read. Save it with LF.',
  },
  {
    pattern: /(?![\t\n\r\u0085])\p{Cc}/u,
    expected: 'text',
    found: 'a control character. Type this line again',
    message: 'This line has a control character, which Pulumi cannot read. Type the line again.',
  },
  {
    // Pulumi adds these keys at the end of the file, which is also where people add theirs.
    pattern: /^(encryptionsalt|encryptedkey|secretsprovider):.*\r?\n([ \t]*(#.*)?\r?\n)* +(- |\S+:\s)/m,
    onlyIfBroken: true,
    expected: 'all settings right after config:',
    found: 'a key of Pulumi between them. Move it above config:',
    message: 'The settings after this line are not part of `config:`. Move this line above the line `config:`.',
  },
];

/** Why Pulumi or prox-ops cannot read the file at all. */
export function unreadableText(text: string, document: Document): TextProblem | undefined {
  const broken = document.errors.find(({ code }) => code !== 'DUPLICATE_KEY');
  for (const { pattern, onlyIfBroken, ...cause } of CAUSES) {
    const offset = onlyIfBroken && !broken ? -1 : text.search(pattern);
    if (offset >= 0) return { offset, ...cause };
  }
  const copied = broken && copyingCause(text);
  if (copied) return copied;
  const offset = broken?.pos[0] ?? 0;
  if (broken?.code === 'MULTIPLE_DOCS')
    return {
      offset,
      expected: 'one YAML document',
      found: 'a second one, which Pulumi would ignore',
      message: 'Pulumi would ignore everything from here on, because a second YAML document begins. Remove the `---`.',
    };
  if (broken)
    return text[offset] === '@'
      ? {
          offset,
          expected: 'quotes around "@FILE"',
          found: 'none',
          message: 'YAML cannot read a value that starts with @. Put it in quotes: "@FILE"',
        }
      : undefined;
  if (document.contents === null)
    return {
      offset,
      expected: 'a stack file',
      found: 'an empty one. To create one, delete it and run npx prox-ops init',
      message: `The stack file is empty. To create one, delete it and run: ${proxOps('init')}`,
    };
  let problem: TextProblem | undefined;
  visit(document, {
    Scalar: (_, { type, value, source = '', range }, parents) => {
      const endsEarly = type === 'PLAIN' && /\?|^:/.test(source) && parents.some((node) => 'flow' in node && node.flow);
      if (endsEarly || Number.isNaN(value))
        problem ??= {
          offset: range?.[0] ?? 0,
          expected: 'quotes',
          found: 'a value that Pulumi cannot read without',
          message: 'Pulumi cannot read this value. Put it in quotes.',
        };
    },
  });
  return problem;
}

/** Values that Pulumi reads in another way than an editor shows them. A file mode is meant as octal. */
export function disputedValues(respelled: RespelledValue[]): Problem[] {
  return respelled
    .filter(
      ({ disputed, at, typed }) => disputed && !(/^0[0-7]+$/.test(typed) && /permissions$|mode$/i.test(at.join())),
    )
    .map(({ at, typed, value }) => {
      const read = `${typed}, which Pulumi reads as`;
      if (typeof value === 'string') return new Problem(at, 'quotes around a date', `${read} "${value}"`);
      if (!/^[-+]?0[\d_]/.test(typed)) return new Problem(at, 'only digits, or quotes', `${read} the number ${value}`);
      return new Problem(at, 'no leading zero', `${read} octal, so it means ${value}`);
    });
}

/** Names a cause that cannot be seen in the file: a disputed value, or a space that makes a value part of its key. */
export function withCause(problem: Problem, disputed: Problem[]): Problem {
  if (problem.path.includes('\u00a0')) return new Problem(problem.at, SPACES.expected, SPACES.found, SPACES.message);
  return disputed.find(({ path }) => path === problem.path) ?? problem;
}

/** Numbers and truth values that are used as text, but not as the text that was typed: the label `007` would be `7`. */
export function changedTexts(respelled: RespelledValue[], config: unknown): Problem[] {
  return respelled.flatMap(({ at, typed, value }) => {
    const [, section = '', ...rest] = at;
    const [used] = [valueAt(config, [section.replace('prox-ops:', ''), ...rest])].flat();
    if (typeof value === 'string' || used !== String(value)) return [];
    return [new Problem(at, 'text in quotes', `${typed}, which Pulumi reads as ${value}`)];
  });
}
