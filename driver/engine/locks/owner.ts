import { lookAtProcess, startTime } from '@prox-ops/operations/runtime/processes/processTable';
import { readlinkSync } from 'node:fs';
import { hostname, release } from 'node:os';
import type { StackLock } from './store';

/**
 * - at work: the process runs.
 * - orphaned: an engine whose driver was killed. It is about to be ended, or else finishes its current steps.
 * - gone: the process has ended.
 * - elsewhere: the process is on another machine, or may be in another container. It cannot be checked from here.
 */
export type LockOwnerState = 'at work' | 'orphaned' | 'gone' | 'elsewhere';

/**
 * In milliseconds. A process that began later than this after the lock was written is another one that got the same
 * pid.
 */
const SLACK = 5000;
/** The kernel gives this id to the PID namespace of the whole machine. */
const MACHINE = 'pid:[4026531836]';

/** Engines that this run has started. */
export const ownEngines = new Set<number>();

/** @param sees the PID namespace of this process. In a container, it sees no processes of the others. */
export function lockOwnerState(lock: Pick<StackLock, 'host' | 'pid' | 'since'>, sees = pidNamespace()): LockOwnerState {
  if (lock.host !== hostname() || lock.pid === 0) return 'elsewhere';
  const found = lookAtProcess(lock.pid);
  if (!found || startTime(found) > lock.since.getTime() + SLACK)
    // Another container may have the same host name.
    return sees === MACHINE || ownEngines.has(lock.pid) ? 'gone' : 'elsewhere';
  return found.parent === 1 ? 'orphaned' : 'at work';
}

/** `root@host (pid 12), since 2026-11-21T15:00:00.000Z, 3 min ago`. */
export function describeLock(lock: StackLock, now = Date.now()): string {
  return `${processOf(lock)}, since ${lock.since.toISOString()}, ${lockAgeText(now - lock.since.getTime())} ago`;
}

export function processOf(lock: StackLock): string {
  return lock.pid === 0 ? lockOwnerName(lock) : `${lockOwnerName(lock)} (pid ${lock.pid})`;
}

export function lockOwnerName({ user, host }: Pick<StackLock, 'user' | 'host'>): string {
  return `${user}@${host}`;
}

export function lockAgeText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

/** WSL has a namespace for each distribution. Usually there is only one. */
function pidNamespace(): string {
  const whole = process.platform !== 'linux' || release().toLowerCase().includes('microsoft');
  return whole ? MACHINE : readlinkSync('/proc/self/ns/pid');
}
