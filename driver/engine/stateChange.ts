import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import type { Deployment as ExportedState, StateEntry } from './deployment';
import { stateWithoutCli } from './directRead';
import { waitForStackLock } from './engine';
import { CommandError, ExitCode } from '../run/exit';
import type { BackendFiles } from './locks/files';
import type { StackLock, StackLocks } from './locks/store';
import { unreadableState } from './unreadableState';
import { backendPorts } from './ports';

export interface ChangeOptions {
  /** Gets a message when it waits, and when it clears a lock. */
  report: (what: string) => void;
  signal?: AbortSignal | undefined;
}

/**
 * Edits the stack's state. The stack's lock is held from the read to the write, so no other run can change the state.
 * @param change returns the new state, or undefined to keep the old one.
 * @throws CommandError when another run holds the lock, or the state cannot be read.
 */
export function changeState(
  stack: Stack,
  options: ChangeOptions,
  change: (state: Deployment) => Promise<Deployment | undefined> | Deployment | undefined,
): Promise<void> {
  return whileLocked(stack, options, async (files) => {
    // What is written back comes from the CLI: a mistake in decrypting must never reach the state.
    const changed = await change(await exportWithCli(stack));
    if (changed) await backendPorts(stack).writeState(files, stack, changed);
  });
}

/**
 * Like `changeState`, for an edit that reads no secret. Nothing is decrypted, so it mostly needs no start of the CLI.
 * @param change may find secrets encrypted, and may add new ones with `secret`.
 */
export function setInState(
  stack: Stack,
  options: ChangeOptions,
  change: (entries: StateEntry[]) => Promise<StateEntry[]>,
): Promise<void> {
  const ports = backendPorts(stack);
  return whileLocked(stack, options, async (files) => {
    const stored = await ports.entriesWithoutCli(stack);
    if (stored) return stored.write(await change(stored.entries));
    const { deployment, ...versions } = await exportWithCli(stack);
    const resources = await change(deployment.resources ?? []);
    await ports.writeState(files, stack, { ...versions, deployment: { ...deployment, resources } });
  });
}

async function whileLocked(
  stack: Stack,
  { report, signal }: ChangeOptions,
  act: (files: BackendFiles) => Promise<void>,
): Promise<void> {
  await waitForStackLock(stack, report, signal);
  const ports = backendPorts(stack);
  const store = await ports.lockStore(stack);
  await ports.requireCurrentLayout(store.files);
  const lock = await takeLock(store);
  try {
    await act(store.files);
  } finally {
    await store.remove(lock);
  }
}

/** The state as it is now. Contains secrets in plain text. @throws CommandError. */
export async function exportState(stack: Stack): Promise<Deployment> {
  return (await stateWithoutCli(stack)) ?? exportWithCli(stack);
}

async function exportWithCli(stack: Stack): Promise<ExportedState> {
  try {
    return await stack.exportStack();
  } catch (error) {
    throw unreadableState(stack.name, error, ExitCode.blocked);
  }
}

/**
 * Writes the lock before it reads the others, like the CLI: of two runs at the same time, at least one sees the other.
 */
async function takeLock(store: StackLocks): Promise<StackLock> {
  const own = await store.add();
  const other = (await store.list()).find(({ id }) => id !== own.id);
  if (!other) return own;
  await store.remove(own);
  throw new CommandError(
    `Another run took the stack's lock at the same time: ${other.user}@${other.host} (pid ${other.pid}). Nothing was changed. ` +
      'Next: run the same command again',
    ExitCode.held,
  );
}
