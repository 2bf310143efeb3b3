import { existsSync } from 'node:fs';
import { z } from 'zod';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';
import { duration } from '../../run/format';

const shape = z.object({ created: z.iso.datetime(), address: z.string() });
type LastBackup = z.infer<typeof shape>;

const DAY = 86_400_000;

export function lastBackup(project: Project): StackNote<LastBackup> {
  return new StackNote(project, 'last-backup', shape);
}

/** The last backup, unless its file is gone. A bucket is not asked. */
export async function keptBackup(project: Project): Promise<LastBackup | undefined> {
  const last = await lastBackup(project).read();
  return last && (last.address.startsWith('s3://') || existsSync(last.address)) ? last : undefined;
}

export function ageText(created: string, now = Date.now()): string {
  const age = Math.max(0, now - Date.parse(created));
  return `${age < 2 * DAY ? duration(age) : `${Math.floor(age / DAY)} days`} old`;
}

export function lastBackupText(last: LastBackup | undefined, now = Date.now()): string {
  return last
    ? `Backup: ${ageText(last.created, now)}, ${last.address}`
    : withNext('Backup: none.', proxOps('backup FILE'), ' ');
}
