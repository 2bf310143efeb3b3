import { AsyncLocalStorage } from 'node:async_hooks';
import { readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { WriteFailed, writeFailure } from '@prox-ops/operations/runtime/files/fileProblems';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { CommandError, ExitCode, orFail } from '../run/exit';
import { acquireLock } from '../../tools/lock';

/** Milliseconds for which a writer waits for another process. */
const LONGEST_WAIT = 60_000;

/** The files whose locks the caller holds, with the text that they had when it last wrote or locked them. */
const held = new AsyncLocalStorage<ReadonlyMap<string, { text: string | undefined }>>();
/** Timers and promises that a callback has started keep this context after its end. */
const ownersCallback = new AsyncLocalStorage<{ isRunning: boolean }>();
/** The last writer of each file in this process. */
const queues = new Map<string, Promise<unknown>>();

export const IN_CALLBACK =
  'The callback of edit() cannot call edit(), release(), up(), roll(), rollback() or abort(), because it holds the lock of the ' +
  'stack file. Make that call after edit() has returned.';

/** Another writer was in the way, and the file is as that one has left it. */
export class EditConflict extends CommandError {}

/**
 * Runs `edit` while no other writer of this or another process changes the stack file. Read the file inside of it.
 * It may call other writers. @throws CommandError if the lock cannot be taken.
 */
export async function withStackFileLock<T>(path: string, edit: () => T | Promise<T>): Promise<T> {
  if (isInCallback()) throw new CommandError(IN_CALLBACK);
  const file = realPath(path);
  const outer = held.getStore() ?? new Map<string, never>();
  if (outer.has(file)) return edit();
  const locked = async (): Promise<T> => {
    await using _lock = await lock(file, path);
    return await held.run(new Map([...outer, [file, { text: textOf(file) }]]), edit);
  };
  const turn = (queues.get(file) ?? Promise.resolve()).then(locked, locked);
  queues.set(file, turn);
  return turn;
}

/** Call inside of `withStackFileLock`. @throws EditConflict if an editor, which takes no lock, has saved the file meanwhile. */
export function saveStackText(path: string, text: string): void {
  const known = held.getStore()?.get(realPath(path));
  if (!known) throw new Error(`${path} is written without its lock.`);
  if (textOf(path) !== known.text)
    throw new EditConflict(`The edit was not saved, because someone else has changed ${path} meanwhile. Try again.`);
  orFail(WriteFailed, () => replaceFile(path, text));
  known.text = text;
}

/** Runs the callback of a script's `edit`. A writer inside of it would wait for the lock that this edit holds. */
export async function withoutOtherWriters<T>(callback: () => T): Promise<Awaited<T>> {
  const context = { isRunning: true };
  try {
    // What the callback leaves running must wait for the lock like any other writer.
    return await held.run(new Map(), () => ownersCallback.run(context, callback));
  } finally {
    context.isRunning = false;
  }
}

export function isInCallback(): boolean {
  return ownersCallback.getStore()?.isRunning === true;
}

function lock(file: string, path: string): Promise<AsyncDisposable> {
  const giveUpAt = performance.now() + LONGEST_WAIT;
  return acquireLock(file, () => {
    if (performance.now() < giveUpAt) return;
    throw new EditConflict(
      `The edit was not saved, because another process is still editing ${path} after a minute. Try again when it has ended.`,
      ExitCode.held,
    );
  }).catch((error: unknown) => {
    throw error instanceof EditConflict ? error : new CommandError(writeFailure(path, error).message);
  });
}

/** All links to a file share its lock. The file need not exist yet. */
function realPath(path: string): string {
  return (
    orUndefined(() => realpathSync(path)) ??
    join(orUndefined(() => realpathSync(dirname(path))) ?? dirname(path), basename(path))
  );
}

function textOf(path: string): string | undefined {
  return orUndefined(() => readFileSync(path, 'utf8'));
}
