import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { partition } from 'es-toolkit/array/partition';
import { mapping, type Mapping } from '../runtime/values.js';

/** A key that a release has removed. The file is the owner's, so it has no version, and a message asks for the edit. */
interface RemovedKey {
  at: [section: string, key: string];
  /** The value with which it protected nothing. That gets a warning. Any other is refused, because the owner relies on it. */
  harmless: unknown;
  advice: string;
}

const REMOVED_KEYS: RemovedKey[] = [
  {
    at: ['rollout', 'deleteEmptyDirData'],
    harmless: true,
    advice:
      'This key has no effect any more. Give a PersistentVolumeClaim to each workload whose files you need, and remove the key. ' +
      'A drain is blocked by every emptyDir that may hold data, until rollout.expendableVolumes names it, and deletes all others.',
  },
];

/** Takes the keys of earlier releases out of the configuration. @returns those that it had. */
export function takeRemovedKeys(raw: Mapping): Record<'harmless' | 'refused', RemovedKey[]> {
  const found = REMOVED_KEYS.filter(({ at: [section, key] }) => key in mapping(raw[section]));
  const [harmless, refused] = partition(
    found,
    (one) => String(mapping(raw[one.at[0]])[one.at[1]]) === String(one.harmless),
  );
  for (const { at } of found) delete mapping(raw[at[0]])[at[1]];
  return { harmless, refused };
}

const SCHEMA = /(?<=^# yaml-language-server: \$schema=)(config\/)?schemas\/stack\.schema\.json/m;

/** Stack files of both formats name the editor's schema by its place in a clone. @param schema where it is now. */
export function withCurrentSchema(text: string, stackFile: string, schema: string): string {
  const folder = dirname(stackFile);
  return text.replace(SCHEMA, (named) => (existsSync(resolve(folder, named)) ? named : relative(folder, schema)));
}
