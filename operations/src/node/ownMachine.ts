import { TalosError, type TalosCli } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import { realClock } from '../runtime/clock.js';
import type { Clock, NodeTarget } from '../runtime/contract.js';
import { onError } from '../runtime/errors.js';
import { until } from '../runtime/waiting.js';

/** Milliseconds. */
const LOOK_EVERY = 2_000;

/**
 * Call before a node gets its first configuration. Whatever machine in maintenance mode has its address would take that, with
 * the secrets of the cluster, and erase its install disk. @throws Error if another machine answers, or none.
 */
export async function awaitOwnMachine(
  { name, address, uuid, metal, vmId }: Pick<NodeTarget, 'name' | 'address' | 'uuid' | 'metal' | 'vmId'>,
  talos: Pick<TalosCli, 'systemUuid'>,
  seconds: number,
  clock: Clock = realClock,
): Promise<void> {
  const notYet = onError([TalosError, UnexpectedOutput], ({ message }) => ({ waiting: message }));
  const found = await until<string>({
    clock,
    timeout: seconds * 1000,
    every: LOOK_EVERY,
    look: () => talos.systemUuid(address).then((done) => ({ done }), notYet),
    onTimeout: ({ waiting }) => {
      throw new Error(
        `${name} was not configured, because no machine in maintenance mode answers at ${address} (${waiting}). ` +
          (metal
            ? 'Boot it from a Talos image, then run the same command again.'
            : `The console of VM ${vmId} in Proxmox shows whether it has booted, and with which address.`),
      );
    },
  });
  if (found === uuid.toLowerCase()) return;
  throw new Error(
    `${name} was not configured, because the machine at ${address} has the UUID ${found}, not ${uuid}. ` +
      (metal
        ? 'Correct its address or its uuid in the stack file.'
        : `That machine was not touched. Set another address for ${name} in the stack file, or give that machine another one.`),
  );
}
