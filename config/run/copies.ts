import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { ID_FILE, OWN_FOLDER, privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { savedAccess } from './savedAccess';
import { backendFolder } from './state/folder';

/*
 * A copy of a project has the same credentials. Someone who edits it to try something would change the real cluster. So the
 * private folder names the one folder that owns a stack. Another machine has its own private folder, and so its own owner.
 */

export type Ownership =
  /** This machine has saved no access, or the run does not use it. */
  | { kind: 'not tracked' }
  /** Also if no folder owns the stack yet. */
  | { kind: 'owner' }
  /** `owner` is undefined if its record is damaged. */
  | { kind: 'copy'; owner: string | undefined };

/** The path of a folder, and what stays the same when it is renamed or mounted into a container. A copy has neither. */
export function ownerRecord(directory: string): string {
  return `${realpathSync(directory)}\n${identityOf(directory)}\n`;
}

function identityOf(directory: string): string {
  // A new folder may get the inode of a deleted one.
  const { ino, birthtimeNs } = statSync(directory, { bigint: true });
  return `${ino} ${birthtimeNs}`;
}

/** @param isUnattended the run is that of a timer. */
export function readOwnership(directory: string, stackName: string, isUnattended = false): Ownership {
  if (!usesSavedAccess(directory, stackName, isUnattended)) return { kind: 'not tracked' };
  const file = savedAccess(directory, stackName).owner;
  if (!existsSync(file)) return { kind: 'owner' };
  const text = orUndefined(() => readFileSync(file, 'utf8')) ?? '';
  const [, owner, identity] = /^(\/.*?)(?:\n(\d+ \d+))?\n?$/s.exec(text) ?? [];
  if (owner === undefined) return { kind: 'copy', owner };
  const found = orUndefined(() => realpathSync(owner));
  const isAtPath = found === realpathSync(directory);
  // 0.11 has stored only the path, and has let the next folder follow one that is gone.
  if (identity === undefined) return isAtPath || found === undefined ? { kind: 'owner' } : { kind: 'copy', owner };
  // Some file systems have no lasting time of creation. At the owner's path, the inode is enough.
  const now = identityOf(directory);
  const isSame = isAtPath ? identity.split(' ')[0] === now.split(' ')[0] : identity === now;
  return isSame ? { kind: 'owner' } : { kind: 'copy', owner };
}

function usesSavedAccess(directory: string, stackName: string, isUnattended: boolean): boolean {
  const { state, passphrase } = savedAccess(directory, stackName);
  const { env } = process;
  if (existsSync(state)) {
    const chosen = env.PULUMI_BACKEND_URL ? backendFolder(env.PULUMI_BACKEND_URL, directory) : state;
    // If the state is in the project, a shell that was prepared in the owner's folder names another path.
    return chosen?.endsWith(join('stacks', stackName, 'state')) === true;
  }
  // Timers and workflows have their own checkouts and credentials, and share only the backend.
  const hasOwnKey = env.PULUMI_CONFIG_PASSPHRASE !== undefined || env.PULUMI_CONFIG_PASSPHRASE_FILE !== passphrase;
  const isJob = Boolean(env.CI) || (isUnattended && hasOwnKey);
  return existsSync(dirname(state)) && !isJob;
}

function whereIs(owner: string, directory: string): string {
  const renamed = 'If you have renamed it, use it under its new name';
  if (!existsSync(owner)) return `${owner} owns that cluster. That folder was not found. ${renamed}`;
  const isHere = realpathSync(owner) === realpathSync(directory);
  return isHere ? `the folder that had this path before owns that cluster. ${renamed}` : `${owner} owns that cluster`;
}

/** Why this folder must not change the cluster. Undefined if it may. */
export function refusalOfCopy(
  directory: string,
  stackName: string,
  ownership = readOwnership(directory, stackName),
): string | undefined {
  if (ownership.kind !== 'copy') return undefined;
  const { owner } = ownership;
  const isInProject = privateFolder(directory) === join(directory, OWN_FOLDER);
  const why =
    owner === undefined
      ? `${savedAccess(directory, stackName).owner} is damaged, which names the folder that owns it`
      : `it is a copy, and ${whereIs(owner, directory)}`;
  return [
    `This folder cannot change the cluster of stack ${stackName}, because ${why}.`,
    `To manage that cluster only from here: ${proxOps('init --take-over')}`,
    `For another cluster, delete ${isInProject ? OWN_FOLDER : ID_FILE} and Pulumi.${stackName}.yaml in this folder, and run: ${proxOps('init')}`,
  ].join('\n');
}
