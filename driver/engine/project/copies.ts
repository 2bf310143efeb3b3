import { realpathSync } from 'node:fs';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { readSharing } from '../../../config/run/copies';
import { savedAccess } from '../../../config/run/savedAccess';
import { warn } from '../../../tools/print';
import { Blocked } from '../../run/exit';
import type { Project } from './project';

/** Notes that this folder manages the stack. @throws Blocked if another folder does, with another stack file. */
export function claimStack({ directory, stackName }: Project): void {
  const { isUnclaimed, original, refusal } = readSharing(directory, stackName);
  if (refusal !== undefined) throw new Blocked(refusal);
  if (original !== undefined)
    warn(`This folder is a copy of ${original}. It acts on the same cluster, with the same state.`);
  if (isUnclaimed) noteProject({ directory, stackName });
}

/** Never throws, because a full disk must not stop a command. */
export function noteProject({ directory, stackName }: Pick<Project, 'directory' | 'stackName'>): void {
  orUndefined(() => replaceFile(savedAccess(directory, stackName).lastProject, `${realpathSync(directory)}\n`));
}
