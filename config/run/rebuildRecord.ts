import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { orUndefined } from '@prox-ops/operations/runtime/errors';

/** The file in which `rebuild` keeps its progress. */
export function rebuildRecordFile(project: string, stack: string): string {
  return join(privateFolder(project), 'rebuild', `${stack}.json`);
}

/** Call before etcd starts empty. @throws Error if a rebuild from a snapshot has begun, whose nodes have their old data disks. */
export function refuseUnfinishedRebuild(project: string, stack: string): void {
  const file = rebuildRecordFile(project, stack);
  if (!existsSync(file)) return;
  const record = orUndefined(
    () => JSON.parse(readFileSync(file, 'utf8')) as { begun: boolean; snapshot?: { file: string } },
  );
  if (!record)
    throw new Error(
      `etcd was not started empty, because ${file} is damaged, and a rebuild may have to restore it from a snapshot. ` +
        `Delete that file. If a rebuild is unfinished, then run: ${proxOps('rebuild --snapshot FILE')}`,
    );
  const { begun, snapshot } = record;
  if (begun && snapshot)
    throw new Error(
      `etcd was not started empty, because an unfinished rebuild must restore it from ${snapshot.file}. To finish it: ${proxOps('rebuild')}`,
    );
}
