import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { type ReadableStack, stateWithoutCli } from './directRead';
import { waitForStackLock } from './engine';
import { backendPorts } from './ports';
import { storeInFiles } from './stores/inFiles';
import type { StateEdit, ChangeOfEntries, StateEditOptions, StateStore } from './stores/store';
import { exportWithCli } from './unreadableState';

export type { StateEditOptions };

/**
 * Edits the stack's state, on every backend.
 * @throws CommandError when another run holds the lock or has changed the state, or the state cannot be read.
 */
export async function changeState(stack: Stack, options: StateEditOptions, change: StateEdit): Promise<void> {
  await (await freeStore(stack, options)).edit(change);
}

/** Like `changeState`, for an edit that reads no secret. In a folder or a bucket, it mostly needs no start of the CLI. */
export async function setInState(stack: Stack, options: StateEditOptions, change: ChangeOfEntries): Promise<void> {
  await (await freeStore(stack, options)).editEntries(change);
}

async function freeStore(stack: Stack, options: StateEditOptions): Promise<StateStore> {
  await waitForStackLock(stack, options.report, options.signal);
  const locks = await backendPorts(stack).lockStore(stack);
  if (locks) return storeInFiles(stack, locks);
  return (await import('./stores/throughCli.js')).storeThroughCli(stack, options);
}

/** The state as it is now. Contains secrets in plain text. @throws CommandError. */
export async function exportState(stack: ReadableStack): Promise<Deployment> {
  return (await stateWithoutCli(stack)) ?? exportWithCli(stack);
}
