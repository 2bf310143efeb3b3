import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabDirectory } from './directory.js';
import { LabError } from './errors.js';
import { sweepLeftovers } from '../real/sandbox.js';
import { isAlive, processStart } from './alive.js';

/** A process that a killed lab left running. */
export interface Leftover {
  program: string;
  pid: number;
}

const KILL_TIMEOUT = 5_000;
const POLL_INTERVAL = 25;

/**
 * Kills the processes that a killed lab left running. Process ids are reused, so it only kills a recorded process whose
 * working directory is this lab's.
 * @throws LabError when a process does not end.
 */
export async function endLeftovers(directory: LabDirectory): Promise<Leftover[]> {
  const found = leftovers(directory);
  for (const leftover of found) await kill(leftover);
  for (const file of processIdFiles(directory)) rmSync(file, { force: true });
  await sweepLeftovers(directory);
  return found;
}

function leftovers(directory: LabDirectory): Leftover[] {
  return processIdFiles(directory).flatMap((file) => {
    const pid = Number(readFileSync(file, 'utf8'));
    if (!Number.isInteger(pid) || pid <= 1 || workingDirectory(pid) !== directory.kubernetes) return [];
    return [{ program: file.slice(file.lastIndexOf('/') + 1, -'.pid'.length), pid }];
  });
}

function processIdFiles({ kubernetes }: LabDirectory): string[] {
  try {
    return readdirSync(kubernetes)
      .filter((name) => name.endsWith('.pid'))
      .map((name) => join(kubernetes, name));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

function workingDirectory(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return undefined;
  }
}

/** The process is not our child, so its end has to be polled. */
async function kill({ program, pid }: Leftover): Promise<void> {
  const start = processStart(pid);
  if (start === undefined) return;
  process.kill(pid, 'SIGKILL');
  for (const deadline = Date.now() + KILL_TIMEOUT; isAlive(pid, start); await sleep(POLL_INTERVAL))
    if (Date.now() > deadline)
      throw new LabError(`${program} (process ${pid}) still runs after SIGKILL. Check its state with: ps ${pid}`);
}
