import { execFile } from 'node:child_process';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { toolError } from '@prox-ops/operations/runtime/processes/toolError';
import type { Project } from '../../../engine/project/project';
import { CommandError } from '../../../run/exit';

/** Runs git in a folder. @returns what it prints. @throws CommandError if it fails. */
export function git(directory: string, ...args: string[]): Promise<string> {
  return gitWith({}, directory, args);
}

async function gitWith(variables: NodeJS.ProcessEnv, cwd: string, args: string[]): Promise<string> {
  try {
    const env = { ...process.env, ...variables };
    return (await promisify(execFile)('git', args, { cwd, env, maxBuffer: 16 << 20 })).stdout;
  } catch (error) {
    // The message repeats the command.
    const { stderr, message } = error as Error & { stderr?: string };
    throw new CommandError(`git ${args.join(' ')} has failed: ${toolError(stderr || message)}`);
  }
}

/** @throws CommandError for other text than the id of a commit. */
export function requireCommit(revision: string): string {
  if (/^[0-9a-f]{7,40}$/.test(revision) && !/^0+$/.test(revision)) return revision;
  throw new CommandError(
    `There is nothing to compare with, because '${revision}' is not the id of a commit. To roll out without a comparison: ${proxOps('roll')}`,
  );
}

/**
 * Gives `use` the stack file of a commit, in a temporary copy of the whole repository, because a stack file can name files
 * outside the project. @throws CommandError if git does not have it.
 */
export async function withProjectAt<T>(
  project: Project,
  revision: string,
  use: (file: string) => Promise<T>,
): Promise<T> {
  await stackFileAt(project, revision);
  const paths = await git(project.directory, 'rev-parse', '--show-toplevel', '--show-prefix');
  const [root = '', prefix = ''] = paths.split('\n');
  await using folder = await mkdtempDisposable(join(tmpdir(), 'prox-ops-commit-'));
  const [index, files] = [{ GIT_INDEX_FILE: join(folder.path, 'index') }, join(folder.path, 'files/')];
  await gitWith(index, root, ['read-tree', revision]);
  await gitWith(index, root, ['checkout-index', '--all', `--prefix=${files}`]);
  return await use(join(files, prefix, basename(project.stackFile)));
}

/** Reads the stack file of a commit. @throws CommandError if git does not have it. */
export function stackFileAt({ directory, stackName }: Project, revision: string): Promise<string> {
  return git(directory, 'show', `${requireCommit(revision)}:./Pulumi.${stackName}.yaml`);
}
