import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { familyOf } from '../support/engine-cluster';

/** The lab lets Go programs keep their garbage. Users have no such settings. */
export const USUAL_MEMORY = { GOGC: '', GOMEMLIMIT: '' };

/** Samples until the process ends, less often the longer it runs. @returns the most bytes that it and its descendants had together. */
export async function peakMemory(child: ChildProcess): Promise<number> {
  let peak = 0;
  for (let pause = 50; child.exitCode === null && child.signalCode === null; pause = Math.min(pause * 1.02, 500)) {
    const bytes = familyOf(child).reduce((sum, pid) => sum + bytesOf(pid), 0);
    peak = Math.max(peak, bytes);
    await sleep(pause);
  }
  return peak;
}

/** Counts no pages of files, which all Node processes share. */
function bytesOf(pid: number): number {
  const status = orUndefined(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '';
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024;
}
