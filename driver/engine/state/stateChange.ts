import { NewerFormat } from '@prox-ops/operations/migrations/format';
import { migrateState } from '@prox-ops/operations/migrations/state';
import type { Deployment, Stack } from '@pulumi/pulumi/automation';
import { orFail } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { type ReadableStack, stateWithoutCli } from './directRead';
import { waitForStackLock } from '../pulumi/engine';
import { backendPorts } from '../access/ports';
import { storeInFiles } from '../stores/inFiles';
import type { StateEdit, ChangeOfEntries, StateEditOptions, StateStore } from '../stores/store';
import { exportWithCli } from './unreadableState';
import { clusterPart, isUsersEntry, pendingIn, withUsersEntries, withUsersPart } from './usersEntries';
import { outdatingReads } from './state';

export type { StateEditOptions };

/**
 * Edits the cluster's part of the stack's state, on every backend. `change` does not see the user's resources, and they stay. It gets
 * today's form, and the same write stores that.
 * @throws CommandError when another run holds the lock or has changed the state, or the state cannot be read.
 */
export function changeState(stack: Stack, options: StateEditOptions, change: StateEdit): Promise<void> {
  return changeWholeState(stack, options, async (whole) => {
    const changed = await change(clusterPart(whole));
    return changed && withUsersPart(changed, whole);
  });
}

/** Like `changeState`, for an edit that must see the user's resources. */
export async function changeWholeState(stack: Stack, options: StateEditOptions, change: StateEdit): Promise<void> {
  const store = await freeStore(stack, options);
  await store.edit(async (stored: Deployment) => {
    const { state: whole, done } = orFail(NewerFormat, () => migrateState(stored));
    const interrupted = pendingIn(whole).filter(({ type, resource }) => type === 'creating' && isUsersEntry(resource));
    // A write drops the pending operations, so the migration alone is no reason for one while there are any.
    const migrated = done.length > 0 && pendingIn(whole).length === 0 ? whole : undefined;
    const changed = (await change(whole)) ?? migrated;
    for (const what of changed ? done : []) options.report(what);
    // The CLI writes no pending operations.
    for (const { resource } of changed ? interrupted : [])
      options.report(
        `the creation of your own resource ${splitUrn(resource.urn).name} was interrupted. If it exists, import or delete it`,
      );
    return changed;
  });
}

/** Like `changeState`, for an edit that reads no secret. In a folder or a bucket, it mostly needs no start of the CLI. */
export async function setInState(stack: Stack, options: StateEditOptions, change: ChangeOfEntries): Promise<void> {
  const store = await freeStore(stack, options);
  await store.editEntries(async (all) =>
    withUsersEntries(await change(all.filter((entry) => !isUsersEntry(entry))), all),
  );
}

async function freeStore(stack: Stack, options: StateEditOptions): Promise<StateStore> {
  await waitForStackLock(stack, options.report, options.signal);
  const locks = await backendPorts(stack).lockStore(stack);
  const store = locks
    ? storeInFiles(stack, locks)
    : (await import('../stores/throughCli.js')).storeThroughCli(stack, options);
  return {
    edit: (change) => outdatingReads(stack, store.edit(change)),
    editEntries: (change) => outdatingReads(stack, store.editEntries(change)),
  };
}

/** The whole state as it is now. Contains secrets in plain text. @throws CommandError. */
export async function exportState(stack: ReadableStack): Promise<Deployment> {
  return (await stateWithoutCli(stack)) ?? exportWithCli(stack);
}
