import { createHash } from 'node:crypto';
import type { Step } from '../step/step.js';
import type { Processes } from '../runtime/processes/processes.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('lock');

/** Milliseconds of pauses after which a write gives up. Slow requests do not count: they have their own timeouts. */
const RETRY_FOR = 30_000;
const FIRST_PAUSE = 50;
const LONGEST_PAUSE = 2_000;

/** The last write in the queue of each process. */
const queues = new WeakMap<Processes, Promise<unknown>>();

/**
 * Runs a write of the rollout lease after the earlier ones of this process, and repeats it while other processes win.
 * All nodes of a host or a batch write the same object, and of simultaneous writes only one succeeds.
 * @param attempt reads the lease and writes it. It returns undefined on a write conflict.
 */
export async function writeInTurn<T>(step: Step, attempt: () => Promise<T | undefined>): Promise<T> {
  const { processes } = step.deps;
  const write = (): Promise<T> => retryConflicts(step, attempt);
  const own = queues.get(processes)?.then(write, write) ?? write();
  queues.set(processes, own);
  try {
    return await own;
  } finally {
    if (queues.get(processes) === own) queues.delete(processes);
  }
}

export function isWriting({ deps }: Step): boolean {
  return queues.has(deps.processes);
}

async function retryConflicts<T>({ ctx }: Step, attempt: () => Promise<T | undefined>): Promise<T> {
  for (let count = 0, paused = 0; paused < RETRY_FOR; count++) {
    const result = await attempt();
    if (result !== undefined) return result;
    const pause = Math.ceil(Math.min(FIRST_PAUSE * 2 ** count, LONGEST_PAUSE) * scatter(`${ctx.holder} ${count}`));
    // Without the signal: an interrupted run must still record its progress and release the lease.
    await ctx.clock.delay(pause);
    paused += pause;
  }
  throw refusal('step-failed', {
    object: 'rollout lease',
    message: `The rollout lease could not be written, because another program changed it during every attempt for ${RETRY_FOR / 1000} s.`,
    remedy: { fix: 'stop what else writes the lease', next: 'retry' },
  });
}

/** A factor from 0.25 to 1 that differs between processes. It is not random, so that a simulation can be replayed. */
function scatter(text: string): number {
  return 0.25 + (0.75 * createHash('sha256').update(text).digest().readUInt8()) / 255;
}
