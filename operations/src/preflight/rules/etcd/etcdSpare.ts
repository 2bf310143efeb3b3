import { assertMayReboot, assertQuorumWithout, type EtcdView, isOnlyMember } from '../../../cluster/etcdView.js';
import type { EtcdMember } from '../../../clients/talosOutput.js';
import type { Environment } from '../../../runtime/contract/runContext.js';
import { keepsVm } from '../../action.js';
import type { ChangeForRules } from '../../request.js';
import { PreconditionFailed } from '../../../runtime/errors.js';
import { proxOps } from '../../../runtime/findings/remedy.js';

/** What runs a change. */
export interface Runner {
  /** `pulumi up` without prox-ops. */
  isDirect: boolean;
  /** The pod or CI job that it runs in, in words. */
  temporaryHost: string | undefined;
}

/** Names the pod or CI job that this process runs in, whose disk is lost when it ends. Undefined on any other computer. */
export function temporaryHost({ CI = '', KUBERNETES_SERVICE_HOST: pod = '' }: Environment): string | undefined {
  if (pod !== '') return 'a pod';
  return CI === '' ? undefined : 'a CI job (CI is set)';
}

/**
 * A member may go if the others keep a quorum. The only member may go, too, if its data comes back: because its machine keeps
 * its disk, or because prox-ops restores a snapshot on the next VM. @throws PreconditionFailed if etcd cannot spare the member.
 */
export function assertCanSpare(
  view: EtcdView,
  member: EtcdMember | undefined,
  change: ChangeForRules,
  runner: Runner,
): void {
  if (keepsVm(change)) return assertMayReboot(view, member);
  // No VM follows a removal, and a direct `pulumi up` could not resume an interrupted restore.
  if (change.action === 'remove' || runner.isDirect) return assertQuorumWithout(view, member);

  assertMayReboot(view, member);
  // Until the next VM runs, the computer of this run has the only copy of etcd.
  if (isOnlyMember(view, member) && runner.temporaryHost !== undefined)
    throw new PreconditionFailed({
      message: `${change.name} cannot be replaced from ${runner.temporaryHost}, because it is the only control plane. Its etcd would be saved on a disk that ends with this run.`,
      remedy: `run ${proxOps('roll')} on your own machine, at least for ${change.name}`,
    });
}
