import { TalosError } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { realClock } from '../runtime/clock.js';
import type { Clock, NodeTarget } from '../runtime/contract.js';
import { onError } from '../runtime/errors.js';
import { until } from '../runtime/waiting.js';
import { requireOwnUuid } from './ownMachine.js';

/** Milliseconds. */
const LOOK_EVERY = 2_000;

/**
 * Call before a node without a VM gets its first configuration, which erases the install disk of whatever machine in
 * maintenance mode has its address. @throws Error if another machine answers, or none.
 */
export async function awaitOwnMachine(
  node: NodeTarget,
  talos: { systemUuid: (address: string) => Promise<string> },
  seconds: number,
  clock: Clock = realClock,
): Promise<void> {
  const { name, address } = node;
  const notYet = onError([TalosError, UnexpectedOutput], ({ message }) => ({ waiting: message }));
  const found = await until<string>({
    clock,
    timeout: seconds * 1000,
    every: LOOK_EVERY,
    look: () => talos.systemUuid(address).then((done) => ({ done }), notYet),
    onTimeout: ({ waiting }) => {
      throw new Error(
        `${name} was not configured, because no machine in maintenance mode answers at ${address} (${waiting}). ` +
          'Boot it from a Talos image, then run the same command again.',
      );
    },
  });
  requireOwnUuid(node, found);
}

/** The command that wipes Talos from a machine, and keeps its other disks. prox-ops never runs it. */
export function resetCommand({ address }: Pick<NodeTarget, 'address'>): string {
  return `talosctl -e ${address} -n ${address} reset --graceful=false --wipe-mode system-disk`;
}
