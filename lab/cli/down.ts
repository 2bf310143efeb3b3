import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT, LabError } from '../daemon/errors.js';
import { endLeftovers, type Leftover } from '../daemon/leftovers.js';
import { isAlive } from '../daemon/alive.js';
import { commandFor, labState, type LabRecord, release } from '../daemon/record.js';
import type { Output, Target } from './context.js';

/** Milliseconds that a lab has to shut down; after that its process is killed. */
const SHUTDOWN_TIMEOUT = 20_000;
const POLL_INTERVAL = 25;

/** Stops a lab, or cleans up after one that was killed. @throws LabError when there is neither. */
export async function down({ name, directory }: Target, { out }: Output): Promise<number> {
  const found = labState(directory);
  if (found.state === 'absent') {
    const start = commandFor('up', name);
    throw new LabError(
      `lab '${name}' is not running (no lab in ${directory.path}). Start it with: ${start}`,
      EXIT.notRunning,
    );
  }
  const graceful = found.state === 'running' && (await stop(found.record));
  const leftovers = await endLeftovers(directory);
  directory.forgetSecrets();
  release(directory);
  out(
    `lab '${name}' is stopped${graceful ? '' : ` (process ${found.record.pid} did not shut down cleanly${listed(leftovers)})`}`,
  );
  return EXIT.done;
}

/** @returns false when it had to be killed. */
async function stop({ pid, processStart }: LabRecord): Promise<boolean> {
  process.kill(pid, 'SIGTERM');
  // The process is not our child, so its end has to be polled.
  for (const deadline = Date.now() + SHUTDOWN_TIMEOUT; isAlive(pid, processStart); await sleep(POLL_INTERVAL)) {
    if (Date.now() < deadline) continue;
    process.kill(pid, 'SIGKILL');
    return false;
  }
  return true;
}

function listed(leftovers: Leftover[]): string {
  if (leftovers.length === 0) return '; no leftover processes';
  return `; stopped leftover processes: ${leftovers.map(({ program, pid }) => `${program} (${pid})`).join(', ')}`;
}
