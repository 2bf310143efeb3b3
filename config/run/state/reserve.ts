import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { WriteFailed, writeFailure } from '@prox-ops/operations/runtime/files/fileProblems';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { KIB, MIB } from '@prox-ops/operations/runtime/sizes';
import type { StateFolder } from './folder';

/*
 * A file holds some space of the state's disk. If the disk fills during an update, deleting that file lets the engine record
 * what it has just created. The engine repeats a failed write for half a minute.
 */

/** A first build has no state yet to measure. */
const SMALLEST_STATE = 512 * KIB;
/** Besides the state, an update writes its draft, a backup, and a copy for the history. */
const COPIES = 3;
/** A lock, these copies, and the attributes of each. */
const FILES = 16;

function reserveOf({ recovery }: StateFolder): string {
  return join(recovery, 'reserve');
}

function sizeOf(file: string | undefined): number {
  return orUndefined(() => statSync(file ?? '').size) ?? 0;
}

function neededBytes(folder: StateFolder): number {
  return COPIES * Math.max(SMALLEST_STATE, sizeOf(folder.current()));
}

function freeBytes({ root }: StateFolder): number {
  const { blocks, bsize, bfree, bavail, files, ffree } = statfsSync(root);
  // Some shares report no size, and some file systems no number of files.
  if (files > 0 && ffree < FILES) return 0;
  return blocks === 0 ? Infinity : bsize * (process.getuid?.() === 0 ? bfree : bavail);
}

/** Creates the folder. Git ignores it, because some people commit their state. */
export function makeRecoveryFolder({ recovery }: StateFolder): void {
  const ignore = join(recovery, '.gitignore');
  if (existsSync(ignore)) return;
  mkdirSync(recovery, { recursive: true });
  replaceFile(ignore, '*\n');
}

/** Fills the reserve. @throws WriteFailed unless the disk has room for it and for an update. */
export function requireRoom(folder: StateFolder): void {
  const [reserve, needed] = [reserveOf(folder), neededBytes(folder)];
  const missing = Math.max(0, needed - sizeOf(reserve));
  if (freeBytes(folder) < needed + missing)
    throw new WriteFailed(
      `Pulumi cannot save the state, because the disk of ${folder.root} is full. ` +
        `Free at least ${Math.ceil((2 * needed) / MIB)} MiB there, and run the same command again.`,
    );
  try {
    makeRecoveryFolder(folder);
    // A file system that compresses would store no zeros.
    if (missing > 0) appendFileSync(reserve, randomBytes(missing));
  } catch (error) {
    throw writeFailure(reserve, error, 'Without that file, a full disk could damage the state.');
  }
}

export function releaseReserve(folder: StateFolder): void {
  orUndefined(() => rmSync(reserveOf(folder), { force: true }));
}

export function releaseReserveIfNeeded(folder: StateFolder): void {
  if (orUndefined(() => freeBytes(folder) < neededBytes(folder) / COPIES) === true) releaseReserve(folder);
}
