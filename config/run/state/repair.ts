import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { isEmptied } from '@prox-ops/operations/runtime/files/fileProblems';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import type { StateFolder } from './folder';
import { restoreLastWhole } from './lastWhole';

/** Milliseconds. A draft that is older belongs to no write that is still in progress. */
const LONGEST_WRITE = { lock: 2_000, state: 3_600_000 };

/**
 * Repairs what a full disk, a kill or a power cut has left of the CLI's files. Each of them would stop every call of the CLI.
 * What cannot be repaired, as on a read-only disk, is reported by whatever reads it. @returns what the user should know.
 */
export function repairStateFolder(folder: StateFolder): string[] {
  return [repairLayout, removeBrokenAttributes, removeDrafts, removeEmptyLocks, repairState].flatMap(
    (repair) => orUndefined(() => repair(folder)) ?? [],
  );
}

/** The CLI writes this file only for version 1. */
function repairLayout({ layout }: StateFolder): undefined {
  if (isEmptied(layout)) replaceFile(layout, 'version: 1\n');
}

/** The CLI rewrites them in place, and does not need them. */
function removeBrokenAttributes({ layout, names, states, stack }: StateFolder): undefined {
  for (const file of [layout, ...names, join(states, `${stack}.pulumi-tags`)].map((one) => `${one}.attrs`))
    if (orUndefined((): unknown => JSON.parse(readFileSync(file, 'utf8'))) === undefined) rmSync(file, { force: true });
}

/** The CLI takes the draft of a lock for a lock that it cannot read. The others only take space. */
function removeDrafts({ locks, states, recovery }: StateFolder): undefined {
  const drafts = [
    { files: filesIn(locks, /\.tmp$/), after: LONGEST_WRITE.lock },
    { files: [...filesIn(states, /\.[\da-f]+\.tmp$/), ...filesIn(recovery, /^draft-/)], after: LONGEST_WRITE.state },
  ];
  for (const { files, after } of drafts)
    for (const file of files) if (Math.abs(Date.now() - statSync(file).ctimeMs) > after) rmSync(file, { force: true });
}

/** A lock gets its name only when it is written. So it is empty only if its machine has crashed, and its run with it. */
function removeEmptyLocks({ locks }: StateFolder): string[] {
  for (const file of filesIn(locks, /\.attrs$/).filter(isEmptied)) rmSync(file, { force: true });
  return filesIn(locks, /\.json$/)
    .filter(isEmptied)
    .map((file) => {
      for (const one of [file, `${file}.attrs`]) rmSync(one, { force: true });
      return `The lock ${file} was removed, because a crash has left it empty.`;
    });
}

function repairState(folder: StateFolder): string[] {
  const damaged = join(folder.recovery, 'damaged-state.json');
  const written = restoreLastWhole(folder, damaged);
  if (!written) return [];
  return [
    `The state ${folder.current()} was empty or cut short, as after a full disk or a power cut. The last whole state, from ` +
      `${written.toISOString().slice(0, 19).replace('T', ' ')} UTC, is back in its place. The damaged file is now ${damaged}`,
  ];
}

function filesIn(folder: string, pattern: RegExp): string[] {
  const names = orUndefined(() => readdirSync(folder)) ?? [];
  return names.filter((name) => pattern.test(name)).map((name) => join(folder, name));
}
