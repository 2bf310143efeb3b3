import * as fs from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { deploymentIn, newestFirst, type StateFolder } from './folder';
import { makeRecoveryFolder, releaseReserve, releaseReserveIfNeeded } from './reserve';

/*
 * When a write fails, the Pulumi CLI still renames its short draft over the state, and later copies that over its backup. It
 * syncs nothing either. So each whole state gets a second name, which needs no space, and outlives that rename.
 */

export function lastWholeOf({ recovery }: StateFolder): string {
  return join(recovery, 'last-whole-state.json');
}

/**
 * Keeps each whole state that is written from now on. If this process is killed, the next one finds the last of them.
 * The end of the watch restores that state, if the current one is cut short.
 */
export function watchState(folder: StateFolder): Disposable {
  let seen: string | undefined;
  const look = (): void => {
    releaseReserveIfNeeded(folder);
    const file = folder.current();
    if (file === undefined || identityOf(file) === seen) return;
    seen = identityOf(file);
    if (keep(folder, file)) return;
    // Also under a quota, which the free space does not show.
    releaseReserve(folder);
    const [newest] = newestFirst([lastWholeOf(folder), `${file}.bak`]);
    if (newest !== undefined) keep(folder, newest);
  };
  const tryLook = (): void => orUndefined(look);
  orUndefined(() => makeRecoveryFolder(folder));
  tryLook();
  // Without a watch, which the kernel may refuse, the state from before and the backup of the CLI are left.
  const watcher = orUndefined(() => fs.watch(folder.states, { persistent: false }, tryLook).on('error', tryLook));
  const end = (): void => {
    watcher?.close();
    tryLook();
    orUndefined(() => restoreLastWhole(folder));
    orUndefined(() => separateLastWhole(folder));
  };
  return { [Symbol.dispose]: end };
}

/** @returns whether the file is whole. */
function keep(folder: StateFolder, file: string): boolean {
  const kept = lastWholeOf(folder);
  return withSecondName(folder, file, (draft) => {
    if (deploymentIn(draft) === undefined) return false;
    if (orUndefined(() => hasSameContent(draft, kept)) === true) return true;
    const descriptor = fs.openSync(draft, 'r');
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
    fs.renameSync(draft, kept);
    return true;
  });
}

function hasSameContent(one: string, other: string): boolean {
  return fs.statSync(one).size === fs.statSync(other).size && fs.readFileSync(one).equals(fs.readFileSync(other));
}

/** If there is space, makes the second name a separate file, so that what damages the state in place leaves it whole. */
function separateLastWhole(folder: StateFolder): void {
  const kept = lastWholeOf(folder);
  if (fs.statSync(kept).nlink > 1) replaceFile(kept, fs.readFileSync(kept), { draftFolder: folder.recovery });
}

/**
 * Replaces a state that is empty or cut short with the newest whole one. That needs no space.
 * @param damagedAs keeps the damaged file under that path: a person may have edited it.
 * @returns when that state was written. Undefined if the state is whole or missing, or has no whole copy.
 */
export function restoreLastWhole(folder: StateFolder, damagedAs?: string): Date | undefined {
  const file = folder.current();
  if (file === undefined) return undefined;
  const damaged = identityOf(file);
  if (deploymentIn(file) !== undefined) return undefined;
  const whole = newestWholeCopy(folder);
  if (whole === undefined) return undefined;
  const { mtime } = fs.statSync(whole);
  fs.mkdirSync(folder.recovery, { recursive: true });
  if (damagedAs !== undefined) withSecondName(folder, file, (draft) => fs.renameSync(draft, damagedAs));
  const isRestored = withSecondName(folder, whole, (draft) => {
    // The engine of another run may have repeated its write meanwhile.
    if (deploymentIn(draft) === undefined || identityOf(file) !== damaged) return false;
    fs.renameSync(draft, file);
    return true;
  });
  orUndefined(() => separateLastWhole(folder));
  return isRestored ? mtime : undefined;
}

/** Also looks at the copies of the CLI, which are newer after a direct `pulumi` command. */
export function newestWholeCopy(folder: StateFolder): string | undefined {
  const checkpoints = (orUndefined(() => fs.readdirSync(folder.history)) ?? [])
    .filter((name) => /\.checkpoint\.json(\.gz|\.zst)?$/.test(name))
    .map((name) => join(folder.history, name));
  const copies = [lastWholeOf(folder), ...folder.names.flatMap((name) => [name, `${name}.bak`]), ...checkpoints];
  return newestFirst(copies).find((copy) => orUndefined(() => deploymentIn(copy)) !== undefined);
}

function identityOf(file: string): string {
  const { ino, size, mtimeNs } = fs.statSync(file, { bigint: true });
  return `${ino} ${size} ${mtimeNs}`;
}

function withSecondName<T>({ recovery }: StateFolder, file: string, use: (draft: string) => T): T {
  const draft = join(recovery, `draft-${process.pid}`);
  fs.rmSync(draft, { force: true });
  try {
    try {
      fs.linkSync(file, draft);
    } catch {
      // FAT and some shares have no hard links.
      fs.copyFileSync(file, draft);
    }
    return use(draft);
  } finally {
    fs.rmSync(draft, { force: true });
  }
}
