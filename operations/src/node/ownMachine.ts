import { TalosError, type TalosCli } from '../clients/talos.js';
import { UnexpectedOutput } from '../clients/talosOutput.js';
import type { NodeTarget } from '../runtime/contract.js';
import { onError } from '../runtime/errors.js';

type Named = Pick<NodeTarget, 'name' | 'address' | 'uuid' | 'metal'>;

/**
 * Call before a new VM gets its first configuration. Any machine in maintenance mode would take it, with the secrets of the
 * cluster. If nothing answers, the provider reports that. @throws Error if another machine has the address.
 */
export async function refuseOtherAtAddress(node: Named, talos: Pick<TalosCli, 'systemUuid'>): Promise<void> {
  const found = await talos.systemUuid(node.address).catch(onError([TalosError, UnexpectedOutput], () => undefined));
  if (found !== undefined) requireOwnUuid(node, found);
}

/** @param found the UUID of the machine at the address of the node, in lower case. */
export function requireOwnUuid({ name, address, uuid, metal }: Named, found: string): void {
  if (found === uuid.toLowerCase()) return;
  throw new Error(
    `${name} was not configured, because the machine at ${address} has the UUID ${found}, not ${uuid}. ` +
      (metal
        ? 'Correct its address or its uuid in the stack file.'
        : `That machine was not touched. Set another address for ${name} in the stack file, or give that machine another one.`),
  );
}
