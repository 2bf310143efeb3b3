import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../daemon/errors.js';
import { labState } from '../daemon/record.js';
import type { Output, Target } from './context.js';
import { down } from './down.js';
import { interruptions } from './in-lab.js';

/** `--foreground`: waits until the lab ends, and stops it at Ctrl-C. */
export async function stayInForeground(target: Target, output: Output): Promise<number> {
  const { signal } = interruptions();
  output.out('Press Ctrl-C to stop the lab.');
  while (!signal.aborted && labState(target.directory).state === 'running') await sleep(200);
  return signal.aborted ? down(target, output) : EXIT.done;
}
