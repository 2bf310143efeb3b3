import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { ID_FILE, OWN_FOLDER, privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { savedAccess } from './savedAccess';

/* A copy of a project has the same id, and so the same state. Someone who edits it to get a second cluster would change the first. */

interface Sharing {
  /** Another folder has last changed the stack, or none has. */
  isUnclaimed: boolean;
  /** The other folder, if it still has the stack. */
  original?: string;
  /** Its stack file differs. */
  refusal?: string;
}

/** Compares this folder with the one that has last changed the stack. */
export function readSharing(directory: string, stackName: string): Sharing {
  const { state, lastProject } = savedAccess(directory, stackName);
  // Copies share only a state that is outside the project. A job on this machine may bring another backend.
  const isShared = privateFolder(directory) !== join(directory, OWN_FOLDER) && existsSync(state);
  const { href } = pathToFileURL(state);
  if (!isShared || (process.env.PULUMI_BACKEND_URL || href) !== href) return { isUnclaimed: false };
  const last = orUndefined(() => realpathSync(readFileSync(lastProject, 'utf8').replace(/\n$/, '')));
  if (last === realpathSync(directory)) return { isUnclaimed: false };
  const file = `Pulumi.${stackName}.yaml`;
  const sharesState = last !== undefined && orUndefined(() => privateFolder(last)) === privateFolder(directory);
  const theirs = sharesState ? textOf(join(last, file)) : undefined;
  if (last === undefined || theirs === undefined) return { isUnclaimed: true };
  if (theirs === textOf(join(directory, file))) return { isUnclaimed: true, original: last };
  const refusal = [
    `Nothing was changed, because ${last} manages the cluster of stack ${stackName}, with another stack file. This folder is a copy, and has the same state.`,
    `To manage that cluster from here, compare the two files, and run: rm ${shellWord(lastProject)}`,
    `For another cluster, delete ${ID_FILE} and ${file} in this folder, and run: ${proxOps('init')}`,
  ].join('\n');
  return { isUnclaimed: true, original: last, refusal };
}

function textOf(file: string): string | undefined {
  return orUndefined(() => readFileSync(file, 'utf8'));
}
