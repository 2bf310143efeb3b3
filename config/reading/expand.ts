import { Problem } from '../problem';
import { CannotDecrypt, decryptedText, isSopsText, withoutDecrypted } from './sops';
import { Unreadable } from './textFile';
import { isMapping, mapping, valueAt, type Mapping } from './values';
import { fileNamedBy, isInProject, readPatchFile } from './patchFiles';
import { documentsIn } from './patchText';

export interface ExpandedStackFile {
  problems: Problem[];
  /** Patch files, relative to the stack file. Sorted. */
  files: string[];
  /** Those of them that sops has encrypted. */
  encryptedFiles: string[];
  /** The encrypted patches that were left out, because this machine lacks sops or the key. */
  undecrypted: Problem[];
  /** Patch files without settings, and text that does not mean what it shows. They are no problem, because earlier releases accepted them. */
  doubts: Problem[];
  /** Moves a problem of an expanded patch to the entry that it came from. */
  asWritten: (problem: Problem) => Problem;
}

/** The paths of all lists of patches. */
export function patchLists({ talos, nodes }: { talos?: unknown; nodes?: unknown }): string[][] {
  return [
    ...Object.keys(mapping(mapping(talos).patches)).map((group) => ['talos', 'patches', group]),
    ...Object.keys(mapping(nodes)).map((name) => ['nodes', name, 'patches']),
  ];
}

/**
 * Replaces files and texts in the lists of patches by one mapping for each document.
 * @param directory of the stack file. Without it, patch files are left out.
 * @param decrypts whether to run sops. If not, encrypted files are left out.
 */
export function expandPatches(stack: Mapping, directory: string | undefined, decrypts = false): ExpandedStackFile {
  const problems: Problem[] = [];
  const undecrypted: Problem[] = [];
  const doubts: Problem[] = [];
  const files = new Set<string>();
  const encrypted = new Set<string>();
  const read = (file: string): string => {
    if (directory === undefined) return '';
    const text = readPatchFile(directory, file);
    if (!isSopsText(text)) return text;
    encrypted.add(file);
    return decrypts ? decryptedText(text, file, directory) : '';
  };
  const origins = new Map<string, { index: number; file: string | undefined }>();
  for (const at of patchLists(stack)) {
    const entries = valueAt(stack, at);
    if (entries === undefined) continue;
    const patches: Mapping[] = [];
    for (const [index, entry] of [entries ?? []].flat().entries()) {
      const file = fileNamedBy(entry);
      if (file !== undefined && isInProject(file)) files.add(file);
      try {
        const content = file === undefined ? entry : read(file);
        // Nodes may run with this patch already.
        const warn = (doubt: Unreadable): void => void doubts.push(unreadableAt([...at, index], doubt, file));
        const documents = typeof content === 'string' ? documentsIn(content, 'Talos', warn) : [content];
        const wasRead = file !== undefined && directory !== undefined && !encrypted.has(file);
        if (wasRead && documents.length === 0) doubts.push(emptyFile([...at, index], file));
        for (const patch of documents.map(patchFrom)) {
          origins.set([...at, patches.length].join(' '), { index, file });
          patches.push(patch);
        }
      } catch (error) {
        if (error instanceof CannotDecrypt) undecrypted.push(notDecrypted([...at, index], error));
        else if (error instanceof Unreadable) problems.push(unreadableAt([...at, index], error, file));
        else throw error;
      }
    }
    mapping(valueAt(stack, at.slice(0, 2)))[at[2] ?? ''] = patches;
  }
  const asWritten = (problem: Problem): Problem => {
    const { at, expected, found, sentence } = problem;
    const origin = origins.get(at.slice(0, 4).join(' '));
    if (!origin) return problem;
    const shown = (text: string): string => (encrypted.has(origin.file ?? '') ? withoutDecrypted(text) : text);
    const parts = [at.with(3, origin.index), shown(expected), withFile(shown(found), origin.file)] as const;
    return new Problem(...parts, sentence && inFile(shown(sentence), origin.file));
  };
  return { problems, files: [...files].sort(), encryptedFiles: [...encrypted].sort(), undecrypted, doubts, asWritten };
}

export function notDecrypted(at: PropertyKey[], { message }: CannotDecrypt): Problem {
  return new Problem(at, 'sops and the key of an encrypted file', 'not both', message);
}

/** What is wrong with a file or a text, as a problem at this place of the stack file. */
export function unreadableAt(at: PropertyKey[], { expected, found, sentence }: Unreadable, file?: string): Problem {
  return new Problem(at, expected, withFile(found, file), sentence && inFile(sentence, file));
}

function emptyFile(at: PropertyKey[], file: string): Problem {
  const sentence = `${file} changes nothing, because it has no settings. Fill it, or remove it from this list.`;
  return new Problem(at, 'a patch', `an empty file (${file})`, sentence);
}

function inFile(sentence: string, file: string | undefined): string {
  return file === undefined ? sentence : `${file}: ${sentence}`;
}

function withFile(found: string, file: string | undefined): string {
  return file === undefined ? found : `${found} (${file})`;
}

function patchFrom(document: unknown): Mapping {
  if ([document].flat().some((step) => isMapping(step) && 'op' in step && 'path' in step && !('kind' in step)))
    throw new Unreadable(
      'a strategic merge patch',
      'a JSON 6902 patch. Write the settings as in a machine configuration, and `$patch: delete` to remove one',
      'This is a JSON 6902 patch, but prox-ops takes only strategic merge patches. ' +
        'Write the settings as in a machine configuration, and `$patch: delete` to remove one.',
    );
  if (isMapping(document)) return canonical(document) as Mapping;
  const found = Array.isArray(document) ? 'a list' : 'none of these';
  throw new Unreadable('a patch: a mapping, its YAML as text, or "@FILE"', found);
}

/** Keys are sorted, as Pulumi sorts them: their order counts for what replaces a node. `$$patch` is talhelper's. */
export function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (!isMapping(value)) return value;
  const keys = Object.keys(value).sort((left, right) => Buffer.compare(Buffer.from(left), Buffer.from(right)));
  return Object.fromEntries(keys.map((key) => [key === '$$patch' ? '$patch' : key, canonical(value[key])]));
}

/** The path of each patch of a configuration. */
export function patchPaths(config: Parameters<typeof patchLists>[0]): Map<object, PropertyKey[]> {
  return new Map(
    patchLists(config).flatMap((at) =>
      ((valueAt(config, at) ?? []) as object[]).map((patch, index): [object, PropertyKey[]] => [patch, [...at, index]]),
    ),
  );
}
