import { realProcesses, type Processes } from '../processes/processes.js';
import { proxOps } from '../findings/remedy.js';
import type { Environment } from './runContext.js';
import { withNext } from '../words.js';

type Engine = Pick<Processes, 'engineDestroys'>;

/** Environment variable with the name of the cluster that `pulumi destroy` deletes as a whole. */
export const TEARDOWN = 'PROX_OPS_TEARDOWN';

/**
 * Whether this process is part of a destroy of that cluster. The variable is not enough, because it may still be
 * set in a shell: the engine must also have been started with `destroy`.
 */
export function isTornDown(cluster: string, env: Environment, engine: Engine = realProcesses): boolean {
  return env[TEARDOWN] === cluster && engine.engineDestroys();
}

/**
 * A direct `pulumi destroy` would take the nodes out of service one by one, with each attempt one step further.
 * @throws Error unless the destroy names the cluster.
 */
export function refuseBareDestroy(
  cluster: string,
  env: Environment = process.env,
  engine: Engine = realProcesses,
): void {
  if (!engine.engineDestroys() || isTornDown(cluster, env, engine)) return;
  throw new Error(
    `pulumi destroy would delete the cluster ${cluster}. No node was changed.\n` +
      `To see what would be deleted, and to confirm it, run ${proxOps('destroy')}`,
  );
}

/** @returns why a preview or update must not run while the variable is set. */
export function teardownLeftBehind(env: Environment = process.env, engine: Engine = realProcesses): string | undefined {
  const value = env[TEARDOWN] ?? '';
  if (value === '' || engine.engineDestroys()) return undefined;
  return withNext(
    `Nothing was changed, because ${TEARDOWN}=${value} is set. That variable is only for a destroy: it skips the steps by which a node leaves the cluster.`,
    `unset ${TEARDOWN}`,
  );
}
