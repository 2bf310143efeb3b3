import { type Document, parseAllDocuments } from 'yaml';
import { Unreadable } from './textFile';
import { contentOf } from './yaml';
import {
  CAREFUL,
  copyingCause,
  type Misreading,
  misreadingsIn,
  noteDuplicateKeys,
  yamlErrorText,
} from './yamlProblems';

/** The one reader of YAML files other than the stack file, whose problems have more detail. No error quotes the text. */
export interface ReadYaml {
  documents: Document[];
  /** What is valid, and does not mean what it shows. */
  doubts: Unreadable[];
}

/** @param schema `failsafe` keeps each value as text. @throws Unreadable with the line and the cause. */
export function yamlDocuments(saved: string, schema: 'core' | 'failsafe' = 'core'): ReadYaml {
  // Files that were joined keep their byte order marks, which would become part of a key.
  const text = saved.replaceAll(/\r\n?/g, '\n').replaceAll('\n\ufeff', '\n');
  const lineOf = (offset: number): number => text.slice(0, offset).split('\n').length;
  const unreadable = ({ offset, expected, found, message }: Misreading): Unreadable =>
    new Unreadable(expected, `${found} (line ${lineOf(offset)})`, `Line ${lineOf(offset)}: ${message}`);
  const documents = [...parseAllDocuments(text, { ...CAREFUL, schema, merge: true })];
  for (const document of documents) {
    noteDuplicateKeys(document);
    const error = document.errors.find(({ code }) => code === 'TAB_AS_INDENT') ?? document.errors[0];
    if (!error) continue;
    const copied = error.code !== 'DUPLICATE_KEY' && copyingCause(text);
    if (copied) throw unreadable(copied);
    const [cause, line] = [yamlErrorText(error), lineOf(error.pos[0])];
    throw new Unreadable('YAML', `${cause} at line ${line}`, `This is not valid YAML at line ${line}: ${cause}.`);
  }
  return { documents, doubts: documents.flatMap(misreadingsIn).slice(0, DOUBTS).map(unreadable) };
}

/** One cause can affect every line. */
const DOUBTS = 5;

/** The values of a document. @throws Unreadable */
export function valuesOf(document: Document): unknown {
  try {
    return contentOf(document);
  } catch {
    throw new Unreadable(
      'aliases and merge keys that can be resolved',
      'others',
      'An alias (*) or a merge key (<<) in this YAML cannot be resolved, or expands to too much data. ' +
        'Check that its anchor (&) comes first, in the same document. If a text starts with *, put it in quotes.',
    );
  }
}

/** The values of a file with one document, like a kubeconfig. Its tool ignores all others. @throws Unreadable */
export function firstValues(text: string): unknown {
  const { documents, doubts } = yamlDocuments(text);
  if (doubts[0]) throw doubts[0];
  return documents.map(valuesOf).find((values) => values !== null) ?? null;
}
