import { existsSync } from 'node:fs';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { WriteFailed } from '@prox-ops/operations/runtime/files/fileProblems';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { backendFolder, deploymentIn, StateFolder } from '../../../config/run/state/folder';
import { lastWholeOf, newestWholeCopy, watchState } from '../../../config/run/state/lastWhole';
import { repairStateFolder } from '../../../config/run/state/repair';
import { requireRoom } from '../../../config/run/state/reserve';
import { warn } from '../../../tools/print';
import { Blocked } from '../../run/exit';
import { namedBackend, projectName } from '../project/backend';
import { shortStackName } from '../project/stackName';

/** Undefined unless the state is in a folder that exists. Other backends replace a state in one piece. */
function stateFolderOf(directory: string, stack: string, environment = process.env): StateFolder | undefined {
  const root = backendFolder(namedBackend(directory, environment)?.url ?? '', directory);
  const project = projectName(directory);
  if (root === undefined || project === undefined || !existsSync(root)) return undefined;
  return new StateFolder(root, project, shortStackName(stack));
}

/** Call it before the CLI opens the stack. @throws Blocked if the state stays damaged, or is missing while it has a copy. */
export function repairLocalState(directory: string, stack: string): void {
  const folder = stateFolderOf(directory, stack);
  if (!folder) return;
  for (const message of repairStateFolder(folder)) warn(message);
  const file = folder.current();
  if (file === undefined) refuseMissingState(folder);
  else if (orUndefined(() => deploymentIn(file) === undefined) === true) refuseDamagedState(folder, file);
}

/** A new stack would replace the last copy. */
function refuseMissingState(folder: StateFolder): void {
  const [state = '', kept] = [folder.names[0], lastWholeOf(folder)];
  if (!orUndefined(() => deploymentIn(kept)?.resources?.length)) return;
  const copy = shellWord(newestWholeCopy(folder) ?? kept);
  throw new Blocked(
    [
      `The state ${state} is missing, but a copy of it is left.`,
      `To use that copy: mkdir -p ${shellWord(folder.states)} && cp ${copy} ${shellWord(state)}`,
      `Only if you have removed the stack on purpose: rm ${shellWord(kept)}`,
    ].join('\n'),
  );
}

function refuseDamagedState(folder: StateFolder, file: string): never {
  const copy = newestWholeCopy(folder);
  const next =
    copy === undefined
      ? `It has no whole copy. Move that file away, and run: ${proxOps('restore ARCHIVE')}\nWithout an archive: ${LOST_STATE}`
      : `Make its folder writable, and restore the last whole copy: cp ${shellWord(copy)} ${shellWord(file)}`;
  throw new Blocked(
    `The state of stack '${folder.stack}' cannot be read, because ${file} is empty or cut short.\n${next}`,
  );
}

/** The calls of the CLI that write a state. */
const WRITES = /^(up|destroy|refresh|import|state|stack (init|import|change-secrets-provider)) /;

/** Makes a call of the CLI so that a failed write leaves the last whole state. @throws Blocked if its disk has no room. */
export async function guardingState<T>(
  args: string[],
  directory: string,
  environment: NodeJS.ProcessEnv,
  call: () => Promise<T>,
): Promise<T> {
  const stack = args.includes('--stack') ? args[args.indexOf('--stack') + 1] : args[2];
  const folder = WRITES.test(args.join(' ')) ? stateFolderOf(directory, stack ?? '', environment) : undefined;
  if (!folder) return call();
  for (const message of repairStateFolder(folder)) warn(message);
  try {
    requireRoom(folder);
  } catch (error) {
    throw error instanceof WriteFailed ? new Blocked(error.message) : error;
  }
  using _watch = watchState(folder);
  return await call();
}
