import { cpSync, existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { OWN_FOLDER } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import { noteOwner } from '../../engine/project/copies';
import { lockOwnerState } from '../../engine/locks/owner';
import { runEvents, runIds } from '../../run/eventLog';
import { Blocked } from '../../run/exit';
import type { Dialog } from './dialog';
import { askPlace, makePrivateFolder, PRIVATE_PARTS } from './privateFolder';

/** The name of `stacks` while it is copied, and while it is deleted. */
const IN_TRANSIT = 'stacks.moving';

/**
 * Moves the private files out of a project. It uses the old ones until the copy is complete, so an interrupted move
 * loses nothing, and can be repeated. @throws Blocked.
 */
export async function moveState(directory: string, dialog: Dialog): Promise<void> {
  const own = join(directory, OWN_FOLDER);
  const stacks = join(own, 'stacks');
  const place = await askPlace(directory, dialog);
  await refuseActiveRun(directory);
  refuseUnfinishedWork(own);
  const states = namesIn(stacks).filter((name) => existsSync(join(stacks, name, 'state')));
  const folder = makePrivateFolder(directory, states, place);
  if (existsSync(stacks) && namesIn(join(folder, 'stacks')).length > 0)
    throw new Blocked(
      `Nothing was moved, because ${join(folder, 'stacks')} has stacks already. This project still uses ${stacks}. ` +
        'Rename the one that has the older state, and run the same command again.',
    );
  const others = namesIn(own).filter(
    (name) => name !== 'stacks' && (PRIVATE_PARTS.includes(name) || name.startsWith('state-before-edit-')),
  );
  const copy = (name: string, as: string): void =>
    cpSync(join(own, name), join(folder, as), { recursive: true, preserveTimestamps: true });
  for (const name of others) copy(name, name);
  if (existsSync(stacks)) {
    for (const parent of [own, folder]) remove(join(parent, IN_TRANSIT));
    copy('stacks', IN_TRANSIT);
    await refuseActiveRun(directory);
    refuseUnfinishedWork(own);
    renameSync(join(folder, IN_TRANSIT), join(folder, 'stacks'));
    renameSync(stacks, join(own, IN_TRANSIT));
  }
  for (const name of [IN_TRANSIT, ...others]) remove(join(own, name));
  for (const stackName of states) noteOwner({ directory, stackName });
}

/** A run holds no lock while it drains or upgrades a node, and would then write to the old place. */
async function refuseActiveRun(directory: string): Promise<void> {
  for (const id of await runIds(directory)) {
    // A log that this release cannot read must not keep the keys in the project for ever.
    const events = await runEvents(directory, id).catch(() => []);
    const opened = events.flatMap((event) => (event.type === 'run.opened' ? [event] : [])).at(0);
    if (!opened || events.some(({ type }) => type === 'run.finished')) continue;
    const { host, pid } = opened.actor;
    if (['at work', 'orphaned'].includes(lockOwnerState({ host, pid, since: new Date(opened.at) })))
      throw new Blocked(
        `The state was not moved, because ${opened.command} is still running on stack ${opened.stack} (pid ${pid}). ` +
          'Run the same command again when it has ended.',
      );
  }
}

function refuseUnfinishedWork(own: string): void {
  const hasLock = (stack: string): boolean =>
    namesIn(join(own, 'stacks', stack, 'state', '.pulumi', 'locks'), true).some((name) => name.endsWith('.json'));
  const locked = namesIn(join(own, 'stacks')).find(hasLock);
  if (locked !== undefined)
    throw new Blocked(
      `The state was not moved, because a run holds the lock of stack ${locked}. ` +
        `Wait for it. If it was killed: ${proxOps(`unlock --stack ${locked}`)}`,
    );
  // Its record names the snapshot by an absolute path.
  if (namesIn(join(own, 'rebuild')).length > 0)
    throw new Blocked(withNext('The state was not moved, because a rebuild is not finished.', proxOps('rebuild'), ' '));
}

function namesIn(folder: string, recursive = false): string[] {
  return orUndefined(() => readdirSync(folder, { recursive, encoding: 'utf8' })) ?? [];
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
