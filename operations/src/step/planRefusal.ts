import type { LifecycleInputs } from '../runtime/contract/contract.js';
import { type Environment, isOfARun, nodeInRun, runContext } from '../runtime/contract/runContext.js';
import type { OverridableInputs } from './step.js';
import { named } from '../runtime/words.js';
import { proxOps } from '../runtime/findings/remedy.js';

/**
 * Call for each node that this update would replace or upgrade. The engine replaces nodes in parallel, and one failed
 * step stops the whole update. So only one node is allowed, or the workers of the run's batch.
 * @param announced those of this update so far. @throws Error for any other node, already in the preview.
 */
export function announceReplacement(node: string, announced: Set<string>, env: Environment): void {
  announced.add(node);
  const { planOnly = false, batch = [] } = runContext(env);
  if (announced.size < 2 || planOnly) return;
  if ([...announced].every((name) => batch.includes(name))) return;
  throw new Error(
    `The update stops, because one update may replace or upgrade only one node, and this one has ${named([...announced])}.\n` +
      `To change them one by one, run ${proxOps('roll')}`,
  );
}

/** Call for each node that is replaced. @throws Error if the run has planned to keep its VM. */
export function refuseUnplanned(node: string, env: Environment = process.env): void {
  if (nodeInRun(node, env).inPlace === undefined || runContext(env).planOnly) return;
  throw new Error(
    `${node} keeps its VM, as planned, although the stack file now asks for a new one. To see why, run ${proxOps('plan')}`,
  );
}

/** Whether the node has joined without the LINSTOR guard that the stack file now asks for. */
export function lacksGuard(made: OverridableInputs, now: OverridableInputs): boolean {
  return !guards(made) && guards(now);
}

/**
 * Call for each such node that is replaced. In a direct `pulumi up` the steps use the settings that the node joined with: a
 * node that joined without the LINSTOR guard would also be deleted without it, whatever the stack file says now.
 * @throws Error, already in the preview.
 */
export function refuseUnguarded(node: string, env: Environment = process.env): void {
  if (isOfARun(env)) return;
  throw new Error(
    `The update stops, because ${node} would be deleted without the LINSTOR guard: it joined before the stack file had ` +
      `that guard.\nTo replace the node with the guard, run ${proxOps('roll')}`,
  );
}

/**
 * etcd of the only control plane is restored on its next VM, and only `prox-ops roll` can resume that after an
 * interruption. @throws Error, already in the preview.
 */
export function refuseOnlyControlPlane(
  { node, access }: Pick<LifecycleInputs, 'node' | 'access'>,
  env: Environment = process.env,
): void {
  if (node.role !== 'controlplane' || access.controlPlanes.length > 1 || isOfARun(env)) return;
  throw new Error(
    `The update stops, because ${node.name} is the only control plane, and its VM has the only copy of etcd.\n` +
      `To change it without losing etcd, run ${proxOps('roll')}`,
  );
}

function guards({ access, settings }: OverridableInputs): boolean {
  return access.linstor !== undefined && settings.linstorGuardEnabled;
}
