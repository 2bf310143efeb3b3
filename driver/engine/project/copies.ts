import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { ID_FILE, OWN_FOLDER, privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { savedAccess } from '../../../config/run/savedAccess';
import { warn } from '../../../tools/print';
import { Blocked } from '../../run/exit';
import { isInFolder } from '../../stack/programFiles';
import type { Project } from './project';

/* A copy of a project has the same id, and so the same state. Someone who edits it to get a second cluster would change the first. */

/** Notes that this folder manages the stack. @throws Blocked if another folder does, with another stack file. */
export function claimStack({ directory, stackName, stackFile }: Project): void {
  const { state, lastProject } = savedAccess(directory, stackName);
  // Copies share only a state that is outside the project. A job on this machine may bring another backend.
  const isShared = !isInFolder(state, join(directory, OWN_FOLDER)) && existsSync(state);
  const { href } = pathToFileURL(state);
  if (!isShared || (process.env.PULUMI_BACKEND_URL || href) !== href) return;
  const last = orUndefined(() => realpathSync(readFileSync(lastProject, 'utf8').replace(/\n$/, '')));
  if (last === realpathSync(directory)) return;
  const sharesState = last !== undefined && orUndefined(() => privateFolder(last)) === privateFolder(directory);
  const theirs = sharesState ? textOf(join(last, basename(stackFile))) : undefined;
  if (theirs !== undefined && theirs !== textOf(stackFile))
    throw new Blocked(
      [
        `Nothing was changed, because ${last} manages the cluster of stack ${stackName}, with another stack file. This folder is a copy, and has the same state.`,
        `To manage that cluster from here, compare the two files, and run: rm ${shellWord(lastProject)}`,
        `For another cluster, delete ${ID_FILE} and ${basename(stackFile)} in this folder, and run: ${proxOps('init')}`,
      ].join('\n'),
    );
  if (theirs !== undefined) warn(`This folder is a copy of ${last}. It acts on the same cluster, with the same state.`);
  noteProject({ directory, stackName });
}

/** Never throws, because a full disk must not stop a command. */
export function noteProject({ directory, stackName }: Pick<Project, 'directory' | 'stackName'>): void {
  orUndefined(() => replaceFile(savedAccess(directory, stackName).lastProject, `${realpathSync(directory)}\n`));
}

function textOf(file: string): string | undefined {
  return orUndefined(() => readFileSync(file, 'utf8'));
}
