import { basename } from 'node:path';
import type { BackendFiles } from '../../engine/locks/files';

/** Milliseconds for which every file stays. */
const KEPT_FOR = 30 * 86_400_000;

/** Files that belong together. */
export interface Stored {
  name: string;
  /** When they were written, in milliseconds. */
  at: number;
}

/** A folder to which runs keep adding files. */
export interface GrowingFolder {
  files: Pick<BackendFiles, 'list' | 'remove'>;
  path: string;
  /** What a file belongs to, by its name. Undefined for one that must never be deleted. */
  storedOf: (file: string) => Stored | undefined;
  /** So many of the newest stay, however old they are. */
  keep: number;
}

export interface Occasion {
  /** Whether this run has stored it, and it may expire. */
  isOwn: (stored: Stored) => boolean;
  now: number;
  mayDelete: boolean;
}

/**
 * Deletes old files, but only those that a run has noted as its own. So what an earlier release, a direct `pulumi up` or a
 * person has stored stays. @returns the names that the next run must be given as `noted`.
 */
export async function expire(folder: GrowingFolder, noted: string[], occasion: Occasion): Promise<string[]> {
  const { isOwn, now, mayDelete } = occasion;
  const known = new Set(noted);
  const own = (await folder.files.list(folder.path)).flatMap((path) => {
    const stored = folder.storedOf(basename(path));
    return stored && (known.has(stored.name) || isOwn(stored)) ? [{ path, ...stored }] : [];
  });
  const names = [...new Set(own.sort((left, right) => left.at - right.at).map(({ name }) => name))];
  const newest = new Set(names.slice(-folder.keep));
  const due = own.filter(({ name, at }) => mayDelete && at < now - KEPT_FOR && !newest.has(name));
  for (const { path } of due) await folder.files.remove(path);
  const gone = new Set(due.map(({ name }) => name));
  return names.filter((name) => !gone.has(name));
}
