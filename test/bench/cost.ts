import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { orUndefined } from '@prox-ops/operations/runtime/errors';

/** Milliseconds of time and of CPU. Other load on the machine affects the CPU time less. */
export interface Cost {
  ms: number;
  cpu: number;
}

/** CPU milliseconds of a process's ended descendants, and with `own` also of itself. Linux counts in units of 10 ms. */
function cpuOf(pid: number | 'self', own = false): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields.slice(own ? 11 : 13, 15).reduce((sum, field) => sum + Number(field) * 10, 0);
}

export async function costOf(act: () => Promise<unknown>): Promise<Cost> {
  const [started, before] = [performance.now(), cpuOf('self')];
  await act();
  return { ms: performance.now() - started, cpu: cpuOf('self') - before };
}

/** The CPU milliseconds of a process and its descendants, up to the last thing that it prints. */
export async function cpuUntilExit(child: ChildProcess): Promise<number> {
  let cpu = 0;
  child.stdout?.on('data', () => {
    cpu = orUndefined(() => cpuOf(child.pid!, true)) ?? cpu;
  });
  await once(child, 'close');
  return cpu;
}

/** The best of several runs, because disturbances only make a run slower. */
export async function cheapest(repeats: number, act: () => Promise<unknown>): Promise<Cost> {
  const found: Cost[] = [];
  for (let repeat = 0; repeat < repeats; repeat++) found.push(await costOf(act));
  return best(found);
}

/** The lowest cost of each. They take turns, so that other load on the machine affects all of them. */
export async function inTurns(repeats: number, acts: (() => Promise<unknown>)[]): Promise<Cost[]> {
  const costs = acts.map((): Cost[] => []);
  for (let repeat = 0; repeat < repeats; repeat++)
    for (const [index, act] of acts.entries()) costs[index]!.push(await costOf(act));
  return costs.map(best);
}

function best(found: Cost[]): Cost {
  return { ms: Math.min(...found.map(({ ms }) => ms)), cpu: Math.min(...found.map(({ cpu }) => cpu)) };
}
