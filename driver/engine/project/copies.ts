import { existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { ownerRecord, readOwnership, refusalOfCopy } from '../../../config/run/copies';
import { savedAccess } from '../../../config/run/savedAccess';
import { Blocked } from '../../run/exit';
import type { Project } from './project';

type Place = Pick<Project, 'directory' | 'stackName'>;

/** Call it before a change of the cluster or its state. @throws Blocked if another folder owns the stack. */
export function requireOwnership({ directory, stackName }: Place, isUnattended = false): void {
  const refusal = refusalOfCopy(directory, stackName, readOwnership(directory, stackName, isUnattended));
  if (refusal !== undefined) throw new Blocked(refusal);
  noteOwner({ directory, stackName }, isUnattended);
}

/** Records the first owner, and the new path of a moved one. Never throws, because a full disk must not stop a command. */
export function noteOwner({ directory, stackName }: Place, isUnattended = false): void {
  if (readOwnership(directory, stackName, isUnattended).kind !== 'owner') return;
  const [file, record] = [savedAccess(directory, stackName).owner, ownerRecord(directory)];
  if (orUndefined(() => readFileSync(file, 'utf8')) !== record) orUndefined(() => replaceFile(file, record));
}

/** Makes this folder the owner. @returns false if this machine has no saved access to the stack, and so no owner. */
export function takeOver({ directory, stackName }: Place): boolean {
  const file = savedAccess(directory, stackName).owner;
  if (!existsSync(dirname(file))) return false;
  replaceFile(file, ownerRecord(directory));
  return true;
}

/** Whether the stack's owner is another folder, and that one no longer exists. */
export function isOwnerGone({ directory, stackName }: Place): boolean {
  const ownership = readOwnership(directory, stackName);
  return ownership.kind === 'copy' && ownership.owner !== undefined && !existsSync(ownership.owner);
}
