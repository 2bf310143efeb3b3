import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { mapping, type Mapping } from '../runtime/values.js';

/** A key that a release has removed. The file is the owner's, so it has no version, and a warning asks for the edit. */
interface RemovedKey {
  at: [section: string, key: string];
  advice: string;
}

const REMOVED_KEYS: RemovedKey[] = [
  {
    at: ['rollout', 'deleteEmptyDirData'],
    advice:
      'This key has no effect. Remove it. A drain is blocked by every emptyDir that holds data, until ' +
      'rollout.expendableVolumes names it, and deletes all others. Give a PersistentVolumeClaim to a Deployment whose files you need.',
  },
];

/** Takes the keys of earlier releases out of the configuration. @returns those that it had. */
export function dropRemovedKeys(raw: Mapping): RemovedKey[] {
  const found = REMOVED_KEYS.filter(({ at: [section, key] }) => key in mapping(raw[section]));
  for (const { at } of found) delete mapping(raw[at[0]])[at[1]];
  return found;
}

const SCHEMA = /(?<=^# yaml-language-server: \$schema=)(config\/)?schemas\/stack\.schema\.json/m;

/** Stack files of both formats name the editor's schema by its place in a clone. @param schema where it is now. */
export function withCurrentSchema(text: string, stackFile: string, schema: string): string {
  const folder = dirname(stackFile);
  return text.replace(SCHEMA, (named) => (existsSync(resolve(folder, named)) ? named : relative(folder, schema)));
}
