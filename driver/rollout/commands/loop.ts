import { proxOps, runningCommand } from '@prox-ops/operations/runtime/findings/remedy';
import { clusterPorts } from '../../engine/access/ports';
import type { ReadableStack } from '../../engine/state/directRead';
import { ExitCode } from '../../run/exit';
import { failureIn, recordOf } from '../../run/record';
import { exitCodeOf, type Result, stopped } from '../common/outcome';
import type { Run } from '../common/run';
import { refuseOtherProgram } from '../guards/otherProgram';
import type { Continuation } from './continuation';

export type LoopRun = Pick<Run, 'log' | 'signal' | 'basis'> & { stack: ReadableStack };

/** What the commands do differently in the loop. */
export interface NodeLoop<Change> {
  /** The words of the command that continues this run. */
  again: string;
  /** In their order. */
  changes: Change[];
  /** Default: the first change that is left. A result ends the run. */
  nextBatch?: (left: Change[]) => Promise<Change[] | Result>;
  /** Takes a batch through the procedure, which logs how each node ends. @param index how many changes come before it. */
  change: (batch: Change[], index: number) => Promise<unknown>;
  /** Follows a batch that has succeeded. A result ends the run. */
  afterBatch?: (batch: Change[], left: Change[]) => Promise<Result | undefined>;
  /** What to do after a batch has failed. */
  advice?: (batch: Change[], exitCode: ExitCode, index: number) => Promise<string | undefined> | string;
  continuation?: Continuation;
}

/**
 * The loop of every command that changes nodes: batch after batch, until one fails or something stops the run. The record of
 * the run says which, and gives the exit code. Call `confirmRun` first.
 * @returns why it has stopped; undefined if all changes were made.
 */
export async function changeInOrder<Change extends { name: string }>(
  run: LoopRun,
  { again, changes, nextBatch, change, afterBatch, advice, continuation }: NodeLoop<Change>,
): Promise<Result | undefined> {
  let left = changes;
  while (left.length > 0) {
    const batch = nextBatch ? await nextBatch(left) : left.slice(0, 1);
    if (!Array.isArray(batch)) return batch;
    const [{ name }] = batch as [Change];
    if (run.signal.aborted)
      return stopped(ExitCode.interrupted, `The run stopped before ${name}. ${toContinue(run, again)}`);
    refuseOtherProgram(run, name, again);

    const index = changes.length - left.length;
    continuation?.follow(recordOf(run.log.events), batch);
    await change(batch, index);
    const record = recordOf(run.log.events);
    continuation?.follow(record);

    const failure = failureIn(record);
    if (failure !== undefined) {
      const exitCode = exitCodeOf(failure, run.signal);
      return stopped(exitCode, await advice?.(batch, exitCode, index));
    }
    left = left.filter((one) => !batch.includes(one));
    const result = await afterBatch?.(batch, left);
    if (result) return result;
  }
  return undefined;
}

export function toContinue({ stack }: Pick<LoopRun, 'stack'>, again: string): string {
  return `To continue: ${proxOps(again, runningCommand(clusterPorts(stack).deps.env))}`;
}
