import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { ReadableStack } from '../../engine/state/directRead';
import { planPorts } from '../../plan/ports';
import { Blocked } from '../../run/exit';
import type { NodeUpdateOptions } from '../common/update';

/**
 * A run keeps its stack file and the files that this names, but Pulumi loads the program again for each update. Call this
 * between two nodes. @param before what the run would do next. @throws Blocked if the plan was made with another program.
 */
export function refuseOtherProgram(
  { stack, programDigest }: Pick<NodeUpdateOptions, 'programDigest'> & { stack: ReadableStack },
  before: string,
  command: string,
): void {
  if (programDigest === undefined || programDigest === planPorts(stack).programDigest(stack)) return;
  throw new Blocked(
    `The run stopped before ${before}, because the Pulumi program, Pulumi.yaml or the installed packages were changed ` +
      `after its plan was made.\nTo continue with a new plan: ${proxOps(command)}`,
  );
}
