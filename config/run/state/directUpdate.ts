import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { NewerFormat } from '@prox-ops/operations/migrations/format';
import { refuseNewerState } from '@prox-ops/operations/migrations/state';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { WriteFailed } from '@prox-ops/operations/runtime/files/fileProblems';
import { withPulumi } from '@prox-ops/operations/runtime/findings/remedy';
import { toolErrorLine } from '@prox-ops/operations/runtime/processes/toolError';
import { withNext } from '@prox-ops/operations/runtime/words';
import { backendFolder, deploymentIn, StateFolder, type StoredDeployment } from './folder';
import { watchState } from './lastWhole';
import { releaseReserve, requireRoom } from './reserve';

export interface RunningStack {
  directory: string;
  organization: string;
  project: string;
  stack: string;
}

class UnreadableState extends Error {}

/**
 * Does for a direct `pulumi up` what the driver does around its engine. Call it before the `Cluster` is registered, which stores
 * the version of this release. @returns why the update must not begin.
 */
export function guardDirectUpdate(running: RunningStack): string | undefined {
  try {
    const folder = folderOf(running);
    if (folder) guardFolder(folder);
    const file = folder?.current();
    refuseNewerState((file === undefined ? undefined : deploymentIn(file)) ?? exported(running));
    return undefined;
  } catch (error) {
    if ([WriteFailed, NewerFormat, UnreadableState].some((kind) => error instanceof kind)) return messageOf(error);
    throw error;
  }
}

function guardFolder(folder: StateFolder): void {
  const watch = watchState(folder);
  process.once('exit', () => watch[Symbol.dispose]());
  try {
    requireRoom(folder);
  } catch (error) {
    // With --skip-preview, the engine saves the state also after a refusal.
    releaseReserve(folder);
    throw error;
  }
}

function folderOf({ directory, project, stack }: RunningStack): StateFolder | undefined {
  const url = process.env.PULUMI_BACKEND_URL || askPulumi<{ url?: string }>(directory, ['whoami', '--json']).url;
  const root = backendFolder(url ?? '', directory);
  return root !== undefined && existsSync(root) ? new StateFolder(root, project, stack) : undefined;
}

/** Its secrets stay encrypted. */
function exported({ directory, organization, project, stack }: RunningStack): StoredDeployment {
  const args = ['stack', 'export', '--stack', `${organization}/${project}/${stack}`];
  return askPulumi<{ deployment?: StoredDeployment | null }>(directory, args).deployment ?? {};
}

/** Milliseconds. The CLI would wait for a backend without a limit. */
const READ_TIMEOUT = 300_000;

/** A program cannot ask its engine for the state. */
function askPulumi<T>(cwd: string, args: string[]): T {
  const env = { ...process.env, PULUMI_SKIP_UPDATE_CHECK: 'true' };
  const options = { cwd, env, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity, timeout: READ_TIMEOUT } as const;
  try {
    return JSON.parse(execFileSync('pulumi', [...args, '--non-interactive'], options)) as T;
  } catch (error) {
    const reason = toolErrorLine((error as { stderr?: string }).stderr || messageOf(error));
    throw new UnreadableState(
      withNext(
        `The update has not begun, because it could not check whether the state is from a newer prox-ops (${reason}).`,
        withPulumi('pulumi up'),
        ' ',
      ),
    );
  }
}
