import type { Stack } from '@pulumi/pulumi/automation';
import { watchState } from '../../../config/run/state/lastWhole';
import { ExitCode, StoppedBeforeChange } from '../../run/exit';
import { processOf } from '../locks/owner';
import type { StackLock, StackLocks } from '../locks/store';
import { backendPorts } from '../access/ports';
import { exportWithCli } from '../state/unreadableState';
import { type StateEdit, ofWholeState, type StateStore } from './store';
import { withNext } from '@prox-ops/operations/runtime/words';

/** A folder or an S3 bucket. The stack's lock is held from the read to the write, so no other run can change the state. */
export function storeInFiles(stack: Stack, locks: StackLocks): StateStore {
  const ports = backendPorts(stack);
  const whileLocked = async (act: () => Promise<void>): Promise<void> => {
    await ports.requireCurrentLayout(locks.files);
    using _watch = locks.stateFolder && watchState(locks.stateFolder);
    const lock = await takeLock(locks);
    try {
      await act();
    } finally {
      await locks.remove(lock);
    }
  };
  const edit = async (change: StateEdit): Promise<void> => {
    // What is written back comes from the CLI: a mistake in decrypting must never reach the state.
    const changed = await change(await exportWithCli(stack));
    if (changed) await ports.writeState(locks.files, stack, changed);
  };
  return {
    edit: (change) => whileLocked(() => edit(change)),
    editEntries: (change) =>
      whileLocked(async () => {
        const stored = await ports.entriesWithoutCli(stack);
        await (stored ? stored.write(await change(stored.entries)) : edit(ofWholeState(change)));
      }),
  };
}

/** Writes the lock before it reads the others, like the CLI: of two runs at the same time, at least one sees the other. */
async function takeLock(store: StackLocks): Promise<StackLock> {
  const own = await store.add();
  const other = (await store.list()).find(({ id }) => id !== own.id);
  if (!other) return own;
  await store.remove(own);
  throw new StoppedBeforeChange(
    withNext(
      `Another run took the stack's lock at the same time: ${processOf(other)}.`,
      'run the same command again',
      ' ',
    ),
    ExitCode.held,
  );
}
