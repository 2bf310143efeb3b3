import type { NodeMachine } from '../../../clients/ownMachine.js';
import { type Talos, TalosError } from '../../../clients/talos.js';
import { NotAtItsAddress, writeTo } from '../../../clients/talosWrites.js';
import { redactSecretShapes } from '../../../runtime/secretShapes.js';
import { ended } from '../../../runtime/words.js';

/** Lets a running node validate a configuration. @returns Talos' reason, if it refuses. Undefined: the node has not answered. */
export async function refusalOfMachine(
  talos: Talos,
  node: NodeMachine,
  configuration: string,
): Promise<{ refusal?: string } | undefined> {
  try {
    await writeTo({ talos, node }, 'applyConfiguration', configuration, 'dry-run');
    return {};
  } catch (error) {
    if (error instanceof NotAtItsAddress) return undefined;
    if (!(error instanceof TalosError)) throw error;
    const [, reason] = /code = InvalidArgument desc = (.*)/s.exec(error.message) ?? [];
    return reason === undefined ? undefined : { refusal: redactSecretShapes(reason) };
  }
}

export function configurationRefusal(name: string, reason?: string): Record<'message' | 'remedy', string> {
  return {
    message: `Talos refuses the next machine configuration of ${name}${reason === undefined ? '.' : `: ${ended(reason)}`}`,
    remedy: `Correct the patches in the stack file: talos.patches, or nodes.${name}.patches.`,
  };
}
