import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { folderOfId, ID_FILE, readProjectId } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { savedAccess, stacksFolder } from '../../../config/run/savedAccess';
import { Blocked } from '../../run/exit';

/** The stacks whose state the project's id file expects in the private folder, and which this machine does not have. */
export function missingStates(directory: string): { stackName: string; state: string }[] {
  const found = readProjectId(directory);
  if (!found) return [];
  return found.states.flatMap((stackName) => {
    const { state, backend } = savedAccess(directory, stackName);
    if (existsSync(state) || existsSync(backend)) return [];
    return { stackName, state: join(folderOfId(found), 'stacks', stackName, 'state') };
  });
}

/** The private folder that the project's id file names, if this machine has no saved access in it. */
export function missingFolder(directory: string): string | undefined {
  const found = readProjectId(directory);
  const folder = found && folderOfId(found);
  return existsSync(stacksFolder(directory)) ? undefined : folder;
}

export function missingFolderError(folder: string): Blocked {
  return new Blocked(
    [
      `The state cannot be opened, because ${folder} is missing or empty. The project's ${ID_FILE} leads there.`,
      'If it is in another place, set XDG_STATE_HOME to the folder that contains prox-ops/projects.',
      `If it is lost, or on another machine: ${proxOps('restore ARCHIVE')}`,
      'If the state is on a shared backend, set PULUMI_BACKEND_URL and your credentials.',
      `Only if you want another, new cluster, delete ${ID_FILE} and the stack file, and run: ${proxOps('init')}`,
    ].join('\n'),
  );
}
