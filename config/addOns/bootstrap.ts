import type { ManifestObject } from '@prox-ops/operations/addOns/firstManifest';
import { notDecrypted, unreadableAt } from '../reading/expand';
import { readPatchFile } from '../reading/patchFiles';
import { kubernetesValues } from '../reading/patchText';
import type { Problem } from '../problem';
import { CannotDecrypt, decryptedText, isSopsText } from '../reading/sops';
import { Unreadable } from '../reading/textFile';
import { isMapping, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import type { BootstrapEntry } from '../shapes/bootstrap';

/** What the file of an entry of `prox-ops:bootstrap` has. Never print it. */
export interface Content {
  objects: ManifestObject[];
  values: Mapping;
  isEncrypted: boolean;
}

export interface FileProblems {
  problems: Problem[];
  /** The files that could not be checked, because this machine lacks sops or the key. */
  undecrypted: Problem[];
}

/** Identifies an entry, wherever it is in the list. */
export function entryId({ manifest, namespace, name }: BootstrapEntry): string {
  return manifest === undefined
    ? `chart-${namespace ?? ''}.${name ?? ''}`
    : `manifest-${manifest.replaceAll(':', '-')}`;
}

/** Relative to the stack file. */
export function bootstrapFiles({ bootstrap = [] }: Pick<StackConfig, 'bootstrap'>): string[] {
  return bootstrap.flatMap(({ manifest, values }) => manifest ?? values ?? []);
}

/** Reads the file of an entry. The content is empty if there is a problem. @param directory of the stack file. */
export function readEntry(
  { manifest, values }: BootstrapEntry,
  index: number,
  directory: string,
): Content & FileProblems {
  const content: Content = { objects: [], values: {}, isEncrypted: false };
  const file = manifest ?? values;
  if (file === undefined) return { ...content, problems: [], undecrypted: [] };
  const found = problemsOfFile(['bootstrap', index, manifest === undefined ? 'values' : 'manifest'], file, () => {
    const stored = readPatchFile(directory, file, 'a file');
    const text = decryptedText(stored, file, directory);
    const documents = kubernetesValues(text);
    if (manifest === undefined) content.values = valuesIn(documents);
    else content.objects = objectsIn(documents);
    content.isEncrypted = isSopsText(stored);
  });
  return { ...content, ...found };
}

/** Only a first build reads these files, so they are no problem of the stack file: that would stop every rollout. */
export function bootstrapProblems({ bootstrap = [] }: StackConfig, directory: string): FileProblems {
  const all = bootstrap.map((entry, index) => readEntry(entry, index, directory));
  return { problems: all.flatMap((one) => one.problems), undecrypted: all.flatMap((one) => one.undecrypted) };
}

/** What `read` throws, as a problem at this place of the stack file. */
export function problemsOfFile(at: PropertyKey[], file: string, read: () => void): FileProblems {
  try {
    read();
    return { problems: [], undecrypted: [] };
  } catch (error) {
    if (error instanceof CannotDecrypt) return { problems: [], undecrypted: [notDecrypted(at, error)] };
    if (!(error instanceof Unreadable)) throw error;
    return { problems: [unreadableAt(at, error, file)], undecrypted: [] };
  }
}

function valuesIn([values = {}, ...others]: unknown[]): Mapping {
  if (isMapping(values) && others.length === 0 && !('apiVersion' in values && 'kind' in values)) return values;
  throw new Unreadable('one mapping with the values of the chart', 'a manifest or another kind of YAML');
}

function objectsIn(documents: unknown[]): ManifestObject[] {
  const expected = 'objects of Kubernetes';
  if (documents.length === 0) throw new Unreadable(expected, 'none');
  for (const [index, document] of documents.entries()) {
    const missing = ['apiVersion', 'kind', 'metadata.name'].find(
      (path) => typeof valueAt(document, path.split('.')) !== 'string',
    );
    if (missing !== undefined) throw new Unreadable(expected, `no ${missing} in document ${index + 1}`);
  }
  return documents as ManifestObject[];
}
