import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive, processStart } from './alive';

/** Average poll interval while another process holds the lock. */
const RETRY_MS = 200;
/** Start time in a claim on systems without /proc. */
const UNKNOWN = 'unknown';

export interface LockOptions {
  /** Called once for each process that holds the lock meanwhile. */
  readonly onWait?: (pid: number) => void;
}

/**
 * Runs `work` while this process holds the lock `directory`.
 *
 * To acquire the lock, a process creates a file with a unique name in the directory. It holds the lock when no other
 * running process has a file there; otherwise it deletes its file and retries. Files of dead processes are deleted.
 * With a single lock file, one process could delete another's new lock when both find the old one stale; unique names
 * avoid that.
 */
export async function withLock<T>(directory: string, options: LockOptions, work: () => Promise<T>): Promise<T> {
  const claim = await acquire(directory, options);
  try {
    return await work();
  } finally {
    rmSync(claim, { force: true });
  }
}

async function acquire(directory: string, { onWait }: LockOptions): Promise<string> {
  let reported: number | undefined;
  for (;;) {
    const claim = createClaim(directory);
    const holder = otherHolder(directory, claim);
    if (holder === undefined) return claim;
    rmSync(claim, { force: true });
    if (reported !== holder) onWait?.(holder);
    reported = holder;
    // A random delay: two processes that retry at the same time would block each other forever.
    await sleep(RETRY_MS * (0.5 + Math.random()));
  }
}

/** @returns the path of its file. */
function createClaim(directory: string): string {
  mkdirSync(directory, { recursive: true });
  const claim = join(directory, `${process.pid}.${processStart(process.pid) ?? UNKNOWN}.${randomUUID()}`);
  writeFileSync(claim, '', { flag: 'wx' });
  return claim;
}

function otherHolder(directory: string, ownClaim: string): number | undefined {
  for (const name of readdirSync(directory)) {
    const [pid, started] = name.split('.');
    if (name === basename(ownClaim) || pid === undefined || started === undefined) continue;
    if (isAlive(Number(pid), started === UNKNOWN ? undefined : started)) return Number(pid);
    rmSync(join(directory, name), { force: true });
  }
  return undefined;
}
