import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import semver from 'semver';
import { isSameRelease, oppositeOf } from '../../config/releases/slots';
import type { Release } from '../../config/schema';
import { Blocked } from '../run/exit';
import { type StackFileEdit, readStackFile, slotEdits, writeIfValid } from './stackFile';
import { withStackFileLock } from './stackFileLock';

type Reverted = { kept: Release; dropped: Release };

export function releaseText({ talos, kubernetes }: Release): string {
  return `Talos ${talos} and Kubernetes ${kubernetes}`;
}

/**
 * Reverts a release that no node runs: deletes its slot, and activates the other one. Left in its slot, a mistyped
 * release would stop every run, because each downloads the images of both slots.
 * @param running the release of each node in the cluster. @returns both releases.
 * @throws CommandError with the steps if that is not possible. The file is not changed then.
 */
export function undoRelease(path: string, running: Record<string, Release>): Promise<Reverted> {
  return withStackFileLock(path, () => revert(path, running));
}

async function revert(path: string, running: Record<string, Release>): Promise<Reverted> {
  const { releases, nodes } = await readStackFile(path);
  const other = oppositeOf(releases.active);
  const [active, inactive] = [releases[releases.active], releases[other]];
  if (!active || !inactive) throw new Blocked('There is no release to revert, because the stack file has only one.');
  const names = Object.keys(running);
  const nodesOn = (release: Release): string[] => names.filter((name) => isSameRelease(release, running[name]));
  // `release` with the earlier version has made that one active again, and has left the mistake in the other slot.
  const isLeftOver = names.length > 0 && nodesOn(inactive).length === 0 && isNewer(inactive, active);
  const [slot, dropped, keptSlot, kept] = isLeftOver
    ? ([other, inactive, releases.active, active] as const)
    : ([releases.active, active, other, inactive] as const);
  refuseUsedRelease(dropped, nodesOn(dropped), names, kept);
  const withoutSlot = names.filter((name) => !nodesOn(kept).includes(name));
  // Two releases without a rollout, and without a look at the state, have overwritten the one that the nodes run.
  // The state has its versions, but not the user's own images.
  const overwritten = withoutSlot.length > 0 && !inactive.images ? commonRelease(running) : undefined;
  if (withoutSlot.length > 0 && !overwritten)
    throw new Blocked(
      `The release cannot be reverted, because no slot has the release of ${named(withoutSlot)} any more. ` +
        `Restore prox-ops:releases in the stack file from Git. To see what the nodes run: ${proxOps('status')}`,
    );
  // With one slot left, a node cannot be kept on another one.
  const pinned = Object.keys(nodes).filter((name) => nodes[name]?.release !== undefined);
  await writeIfValid(path, [
    [['releases', 'active'], keptSlot],
    ...(overwritten ? slotEdits(keptSlot, overwritten) : []),
    [['releases', slot], undefined],
    ...pinned.map((name): StackFileEdit => [['nodes', name, 'release'], undefined]),
  ]);
  return { kept: overwritten ?? kept, dropped };
}

/** Undefined unless all nodes run the same release. */
function commonRelease(running: Record<string, Release>): Release | undefined {
  const [first, ...others] = Object.values(running);
  return first && others.every((other) => isSameRelease(first, other)) ? first : undefined;
}

function isNewer(release: Release, than: Release): boolean {
  return semver.gt(release.talos, than.talos) || semver.gt(release.kubernetes, than.kubernetes);
}

function refuseUsedRelease(release: Release, users: string[], all: string[], previous: Release): void {
  const [first] = users;
  if (first === undefined) return;
  const refusal = `${releaseText(release)} cannot be reverted, because`;
  if (users.length < all.length)
    throw new Blocked(
      `${refusal} they already run on ${named(users)}. Roll back every node that has them, and then ` +
        `run this command again. Begin with: ${proxOps(`rollback ${first}`)}`,
    );
  const setPrevious = proxOps(`release ${previous.talos} --kubernetes ${previous.kubernetes}`);
  throw new Blocked(
    `${refusal} they already run on all nodes. To plan a downgrade: ${setPrevious} && ${proxOps('plan')}`,
  );
}
