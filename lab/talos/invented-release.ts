import { parseAllDocuments, stringify } from 'yaml';
import { atLeast } from './factory/version.js';

type Document = Record<string, unknown>;

/** A Talos release that does not exist, with settings that no talosctl knows. */
export interface InventedRelease {
  /** The first release of a minor. */
  version: string;
  /**
   * Gets a copy of a document, and returns what the release before would have instead: undefined for a new kind.
   * @throws Error with the reason why this release refuses the document.
   */
  older: (document: Document) => Document | undefined;
}

let invented: InventedRelease | undefined;

/** For all labs of this process. Undefined takes it back. */
export function inventRelease(release: InventedRelease | undefined): void {
  invented = release;
}

export function inventedVersions(): string[] {
  return invented ? [invented.version] : [];
}

/** A configuration without what only the invented release reads, if the machine runs that. @throws Error with its refusal. */
export function withoutInvented(text: string, version: string): string {
  const { version: since, older } = invented ?? {};
  if (!since || !older || !atLeast(version, 1, Number(since.split('.')[1]))) return text;
  return parseAllDocuments(text)
    .flatMap((document) => older((document.toJS() ?? {}) as Document) ?? [])
    .map((document) => stringify(document, { version: '1.1' }))
    .join('---\n');
}
