import { basename } from 'node:path';
import { z } from 'zod';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { type Opening, openingsFrom, openingText, type MaintenanceWindow } from '../../../config/releases/windows';
import type { StackFileRole, StackConfig } from '../../../config/schema';
import type { Project } from '../../engine/project/project';
import { editLines } from '../../plan/drift/differenceText';
import { patchFilesOf } from '../../stack/stackFile';
import { StackNote } from '../../engine/state/stackNote';
import { checkoutOf } from './applied/checkout';
import { currentFingerprint, textDigest } from './applied/fingerprint';
import { git } from './ci/git';

/* Changes that were merged, and have not reached their nodes. */

/**
 * In a maintenance window, every change is applied. Without windows, the workflow on GitHub starts only for another release
 * or installer, or for another schematic of a control plane: no one has chosen a time for the other changes.
 */
export function startsWithoutWindow({ of, found, wanted }: NodeDifference, role: StackFileRole | undefined): boolean {
  if (of !== 'release' && of !== 'image') return false;
  return found !== wanted || (wanted === undefined && role === 'controlplane');
}

function firstSeenNote(project: Project): StackNote<{ files: string; at: number }> {
  return new StackNote(project, 'first-seen', z.object({ files: z.string(), at: z.number() }));
}

/** A window cannot have been missed before the stack file had it. */
async function digestWith(project: Project, windows: readonly MaintenanceWindow[]): Promise<string> {
  return textDigest(JSON.stringify([await currentFingerprint(project), windows]));
}

/** Notes since when unattended runs have had these files. A shallow checkout does not show that. */
export async function noteFirstSeen(
  project: Project,
  windows: readonly MaintenanceWindow[],
  now: number,
): Promise<void> {
  const [note, files] = [firstSeenNote(project), await digestWith(project, windows)];
  if ((await note.read())?.files !== files) await note.write({ files, at: now });
}

/** Infinity if neither Git nor an unattended run knows these files. */
async function mergedAt(project: Project, windows: readonly MaintenanceWindow[]): Promise<number> {
  const files = [basename(project.stackFile), ...patchFilesOf(project.stackFile)];
  const ask = (...args: string[]): Promise<string> =>
    git(checkoutOf(project), '--literal-pathspecs', ...args, '--', ...files).catch(() => '');
  const isCommitted = (await ask('status', '--porcelain')) === '';
  const committed = isCommitted && Number(await ask('log', '-1', '--first-parent', '--format=%ct')) * 1000;
  const seen = await firstSeenNote(project).read();
  return Math.min(committed || Infinity, seen?.files === (await digestWith(project, windows)) ? seen.at : Infinity);
}

/** The first window that has opened and closed since the stack file was committed; undefined if none is known. */
export async function missedWindow(
  project: Project,
  windows: readonly MaintenanceWindow[],
  now = Date.now(),
): Promise<Opening | undefined> {
  if (windows.length === 0) return undefined;
  const committed = await mergedAt(project, windows);
  if (committed === Infinity) return undefined;
  const [first] = openingsFrom(windows, committed);
  // The run of a window that was open may have planned before the commit.
  const [next] = first && first.start < committed ? openingsFrom(windows, first.end + 1000) : [first];
  return next && next.end <= now ? next : undefined;
}

/** Why the edits of the stack file wait for a person; undefined if there are none, or their window is still to come. */
export async function whyWaiting(
  project: Project,
  { rollout: { windows } }: StackConfig,
  edits: readonly NodeDifference[],
): Promise<string | undefined> {
  if (edits.length === 0) return undefined;
  if (windows.length === 0)
    return `These changes wait for a person, because the stack file has no maintenance window. To apply them: ${proxOps('roll')}`;
  const missed = await missedWindow(project, windows);
  return (
    missed &&
    `These changes still wait, although they were committed before the maintenance window ${openingText(missed)}. To see what blocks them: ${proxOps('plan')}`
  );
}

/** The same with the changes, one node in a line. */
export async function waitingText(
  ...[project, config, edits]: Parameters<typeof whyWaiting>
): Promise<string | undefined> {
  const why = await whyWaiting(project, config, edits);
  return why && [why, ...editLines(edits).map((line) => `  ${line}`)].join('\n');
}
