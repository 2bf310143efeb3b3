import { once } from 'node:events';
import { createServer } from 'node:net';
import { hashOf } from '../daemon/directory.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { checkPorts } from '../daemon/ports.js';
import { productionInventory } from '../inventory/production.js';
import { LabNetwork } from '../world/network.js';

/** Labs choose from 127.20.0.0/16 to 127.99.0.0/16. */
const [FIRST, COUNT] = [20, 80];

/**
 * A free network for a lab of this checkout: the preferred one, else the next free one. Where the search starts depends
 * on the checkout's path, so a checkout usually gets the same network again. No other process gets it while this one runs.
 * @throws LabError when all are in use.
 */
export async function freeNetwork(checkout: string, preferred: number | undefined): Promise<number> {
  const start = parseInt(hashOf(checkout), 16);
  const others = Array.from({ length: COUNT }, (_, index) => FIRST + ((start + index) % COUNT));
  for (const base of preferred === undefined ? others : [preferred, ...others])
    if ((await claim(base)) && (await isFree(base))) return base;
  throw new LabError(
    `No further lab can start, because there is no free network from 127.${FIRST}.0.0/16 to 127.${FIRST + COUNT - 1}.0.0/16. Stop a lab first.`,
    EXIT.occupied,
  );
}

/**
 * A lab opens its ports only seconds after its network was chosen. Until then, a socket without a file says that it is taken.
 * Only one process gets such a name, and it is free again when that process ends, in whatever way.
 */
async function claim(base: number): Promise<boolean> {
  try {
    await once(createServer().unref().listen(`\0prox-ops-lab-network-${base}`), 'listening');
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
}

async function isFree(base: number): Promise<boolean> {
  const network = new LabNetwork(base);
  try {
    await checkPorts(network, productionInventory(network));
    return true;
  } catch (error) {
    if (error instanceof LabError && error.exitCode === EXIT.occupied) return false;
    throw error;
  }
}
