import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { Project } from '../../engine/project';
import { CommandError } from '../../run/exit';

/** Runs git in a folder. @returns what it prints. @throws CommandError if it fails. */
export async function git(directory: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)('git', args, { cwd: directory, maxBuffer: 16 << 20 })).stdout;
  } catch (error) {
    // The message repeats the command.
    const { stderr, message } = error as Error & { stderr?: string };
    throw new CommandError(`git ${args.join(' ')} has failed: ${(stderr || message).trim()}`);
  }
}

/** @throws CommandError for other text than the id of a commit. */
export function requireCommit(revision: string): string {
  if (/^[0-9a-f]{7,40}$/.test(revision) && !/^0+$/.test(revision)) return revision;
  throw new CommandError(
    `There is nothing to compare with, because '${revision}' is not the id of a commit. To roll out without a comparison: ${proxOps('roll')}`,
  );
}

/** Reads the stack file of a commit. @throws CommandError if git does not have it. */
export function stackFileAt({ directory, stackName }: Project, revision: string): Promise<string> {
  return git(directory, 'show', `${requireCommit(revision)}:./Pulumi.${stackName}.yaml`);
}
