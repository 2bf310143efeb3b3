import { Lexer, parseAllDocuments } from 'yaml';
import { INSTEAD_OF_TEMPLATES, placeholderIn, withoutPlaceholders } from '../values/placeholders';
import { Unreadable } from './textFile';
import { yamlDocuments, type ReadYaml } from './yamlDocuments';
import { CAREFUL } from './yamlProblems';

/** Reads a patch like any YAML, but names a template where that is the cause. @throws Unreadable */
export function patchDocuments(text: string): ReadYaml {
  const lines = text.split(/\r\n?|\n/);
  const inComment = templateInComment(lines);
  try {
    const { documents, doubts } = yamlDocuments(text);
    return { documents, doubts: inComment === undefined ? doubts : [templateAt(inComment), ...doubts] };
  } catch (error) {
    const line = error instanceof Unreadable ? (inComment ?? breakingTemplate(lines)) : undefined;
    throw line === undefined ? error : templateAt(line);
  }
}

function templateAt(index: number): Unreadable {
  return new Unreadable(
    'YAML',
    `a template at line ${index + 1}`,
    `Line ${index + 1} has a Go or Jinja template, which prox-ops does not fill in. ${INSTEAD_OF_TEMPLATES}`,
  );
}

/** The templates of makejinja begin with #. So YAML drops such a value, and keeps both branches of a condition. */
function templateInComment(lines: string[]): number | undefined {
  if (!lines.some((line) => /#[{%]/.test(line))) return undefined;
  const tokens = [...new Lexer().lex(lines.join('\n'))];
  const comment = tokens.find((token) => /^#[{%]/.test(token) && placeholderIn(token) !== undefined);
  return comment === undefined ? undefined : lines.findIndex((line) => line.endsWith(comment));
}

/** A file within the patch may be a template on purpose. So one is the cause only if the YAML is valid without the templates. */
function breakingTemplate(lines: string[]): number | undefined {
  const templates = [...lines.keys()].filter((index) => /\{[{%]/.test(lines[index] ?? ''));
  const isValidWithout = (removed: number[]): boolean => {
    const rest = [...lines];
    for (const index of removed) rest[index] = withoutTemplates(lines[index] ?? '');
    // Both branches of a condition may have the same key.
    return parseAllDocuments(rest.join('\n'), CAREFUL).every(({ errors }) => errors.length === 0);
  };
  if (isValidWithout([]) || !isValidWithout(templates)) return undefined;
  const first = templates.slice(0, MOST_TRIED).find((_, position) => !isValidWithout(templates.slice(position + 1)));
  return first ?? templates[0];
}

/** Each try parses the whole patch. */
const MOST_TRIED = 20;

function withoutTemplates(line: string): string {
  return withoutPlaceholders(line).trim() === '' ? '' : withoutPlaceholders(line, 'x');
}
