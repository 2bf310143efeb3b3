import { findNodeVm } from '../deletion/nodeVm.js';
import { nodePath } from '../node/cordon.js';
import { readLeaseRecord } from '../lease/leaseRecord.js';
import { connect, type Session } from '../clients/session.js';
import type { LifecycleInputs, StepChange } from '../runtime/contract/contract.js';
import type { InPlaceOptions } from './nodeSteps.js';
import { stepsOf } from '../runtime/contract/table.js';
import { type Environment, isOfARun, runContext } from '../runtime/contract/runContext.js';
import { realClock } from '../runtime/time/clock.js';
import { type Processes, realProcesses } from '../runtime/processes/processes.js';
import { OWN_RUN, type StepInputs } from '../step/step.js';
import { leave } from './steps.js';
import { isTornDown } from '../runtime/contract/teardown.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { messageOf } from '../runtime/errors.js';
import { MEMORY_OF_PROCESS, type UpdateMemory } from './updateMemory.js';
import { newVm } from '../runtime/findings/destructive.js';
import { withNext } from '../runtime/words.js';

/*
 * The engine does not repeat the leave steps that an interrupted update has run. By now, the node may hold data again.
 * So only prox-ops may continue, which repeats them itself.
 */

type Owner = Pick<LifecycleInputs, 'access' | 'settings'>;
type Open = (access: LifecycleInputs['access']) => Promise<Pick<Session, 'kubernetes'>>;

const openOnce = (access: LifecycleInputs['access']): Promise<Session> =>
  connect(access, realClock, { patient: false });

interface Ports {
  memory?: UpdateMemory;
  env?: Environment;
  open?: Open;
  processes?: Pick<Processes, 'engineDestroys'>;
}

/**
 * Call when the engine diffs any node. That is before it deletes the VM of a removed node.
 * @throws Error, already in the preview, if a direct `pulumi up` finds a node in progress in the rollout lease.
 */
export async function refuseInterrupted(
  owner: Owner,
  { memory = MEMORY_OF_PROCESS, env = process.env, open = openOnce, processes = realProcesses }: Ports = {},
): Promise<void> {
  // In a destroy, the engine diffs nodes, too, to find what depends on them. Then all nodes go.
  if (isOfARun(env) || isTornDown(owner.access.clusterName, env, processes)) return;
  // Without a state, no command could finish the node.
  if (runContext(env).preview?.isAdoptionTrial) return;
  memory.lease ??= open(owner.access).then(({ kubernetes }) =>
    readLeaseRecord(kubernetes, owner.settings.leaseNamespace),
  );
  memory.whyNoLease = undefined;
  const lease = await memory.lease.catch((error: unknown) => {
    // Without an API server there is no lease to read: the cluster is being built, or it is down and must be repaired.
    // The next diff tries again, in case only this request failed.
    memory.lease = undefined;
    memory.whyNoLease = messageOf(error);
    return undefined;
  });
  const [interrupted] = lease?.inProgress ?? [];
  if (!interrupted) return;
  if (lease?.host !== undefined)
    throw new Error(withNext(`Host ${lease.host} is drained.`, proxOps(`host resume ${lease.host}`), ' '));
  throw new Error(
    `The update stops, because the change of ${interrupted.node} was interrupted (last step: ${interrupted.step}).\n` +
      `To check the node again and finish it, run ${proxOps('roll')}`,
  );
}

/**
 * Call when the engine is about to replace a VM, after `refuseInterrupted`. An update may repair a cluster without its lease,
 * but not delete a VM: an interrupted one may have used up its guards. @throws Error, already in the preview.
 */
export function refuseUnreadLease(node: string, { whyNoLease: why }: UpdateMemory): void {
  if (why === undefined) return;
  throw new Error(
    `The update cannot replace ${node}, because the Kubernetes API did not say whether an earlier one was interrupted (${why}).\n` +
      `To check the node and replace it, run ${proxOps('roll')}`,
  );
}

/**
 * Call when the engine diffs a node. If its VM was deleted manually, a direct `pulumi up` finds nothing to change. After a
 * `pulumi refresh`, it creates a VM, but does not let it join.
 * @throws Error, already in the preview.
 */
export async function refuseDeletedVm(
  { node, access }: Pick<LifecycleInputs, 'node' | 'access'>,
  env: Environment = process.env,
  open: (access: LifecycleInputs['access']) => Promise<Pick<Session, 'kubernetes' | 'proxmox'>> = openOnce,
  processes: Pick<Processes, 'engineDestroys'> = realProcesses,
): Promise<void> {
  if (node.metal || isOfARun(env) || isTornDown(access.clusterName, env, processes)) return;
  const isDeleted = async (): Promise<boolean> => {
    const { kubernetes, proxmox } = await open(access);
    // A node that has not joined yet is still being built.
    return (
      (await kubernetes.get(nodePath(node.name))) !== undefined && !(await findNodeVm(proxmox, node, access.owner))
    );
  };
  // Without an answer, nothing is known.
  if (!(await isDeleted().catch(() => false))) return;
  throw new Error(
    `The update stops, because VM ${node.vmId} of ${node.name} was deleted in Proxmox.\n` +
      newVm('To create a new one and let it join', [{ node: node.name, is: 'vm gone' }]).text,
  );
}

/** Repeats all leave steps of a node. @throws StepError; then its VM must not be touched. */
export async function repeatLeave(
  inputs: StepInputs,
  change: StepChange,
  { ctx, deps }: InPlaceOptions,
): Promise<void> {
  for (const step of stepsOf(inputs.node.role)) await leave(step, inputs, { ...ctx, change }, { ...OWN_RUN, ...deps });
}
