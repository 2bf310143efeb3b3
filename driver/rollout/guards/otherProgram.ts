import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { ReadableStack } from '../../engine/state/directRead';
import { planPorts } from '../../plan/ports';
import { Blocked } from '../../run/exit';
import type { Run } from '../common/run';

/**
 * A run keeps its stack file and the files that this names, but Pulumi loads the program again for each update. Call this
 * between two nodes. @param before what the run would do next. @throws Blocked if the plan was made with another program.
 */
export function refuseOtherProgram(
  { stack, basis }: Pick<Run, 'basis'> & { stack: ReadableStack },
  before: string,
  command: string,
): void {
  if (basis.of === 'preview') requireProgram(stack, basis.programDigest, before, command);
}

/** The same for a command that has no plan of nodes. */
export function requireProgram(stack: ReadableStack, programDigest: string, before: string, command: string): void {
  if (programDigest === planPorts(stack).programDigest(stack)) return;
  throw new Blocked(
    `The run stopped before ${before}, because the Pulumi program, Pulumi.yaml or the installed packages were changed ` +
      `after its plan was made.\nTo continue with a new plan: ${proxOps(command)}`,
  );
}
