import Table from 'cli-table3';
import type { Finished } from '../support/engine-lab';

export interface Ratio {
  what: string;
  value: number;
  against: number;
  /** The highest ratio that is good enough. */
  goal: number;
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** @param reference what the values are compared with. */
export function ratioTable(reference: string, unit: (value: number) => string, rows: Ratio[]): string {
  const table = new Table({ style: { head: [], border: [] }, head: ['what', 'measured', reference, 'ratio', 'goal'] });
  for (const { what, value, against, goal } of rows)
    table.push([what, unit(value), unit(against), (value / against).toFixed(2), goal.toFixed(2)]);
  return table.toString();
}

/** @throws Error with the output of a command that has failed. */
export async function succeeded(run: Promise<Finished>): Promise<Finished> {
  const finished = await run;
  if (finished.code !== 0) throw new Error(finished.output);
  return finished;
}
