import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { familyOf } from '../support/engine-cluster';

/** The lab lets Go programs keep their garbage. Users have no such settings. */
export const USUAL_MEMORY = { GOGC: '', GOMEMLIMIT: '' };

interface Peak {
  /** Bytes. */
  memory: number;
  /** The largest processes at that moment. */
  programs: string;
}

/** Samples until the process ends. @returns the most memory that it and its descendants had together. */
export async function peakMemory(child: ChildProcess): Promise<Peak> {
  let peak: Peak = { memory: 0, programs: '' };
  while (child.exitCode === null && child.signalCode === null) {
    const family = familyOf(child).flatMap(look);
    const memory = family.reduce((sum, { bytes }) => sum + bytes, 0);
    const largest = family.sort((left, right) => right.bytes - left.bytes).slice(0, 8);
    const programs = largest.map(({ name, bytes }) => `${name} ${Math.round(bytes / 2 ** 20)} MiB`).join(', ');
    if (memory > peak.memory) peak = { memory, programs };
    await sleep(500);
  }
  return peak;
}

/** Counts no pages of files, which all Node processes share. */
function look(pid: number): { name: string; bytes: number }[] {
  try {
    const [program = '', script = ''] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    const path = program.endsWith('node') ? script.replace(/(\/index)?\.js$/, '') : program;
    const kib = Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
    return [{ name: path.replace(/^.*\//, ''), bytes: kib * 1024 }];
  } catch {
    // It has ended meanwhile.
    return [];
  }
}
