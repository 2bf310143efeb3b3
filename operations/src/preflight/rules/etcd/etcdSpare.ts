import {
  type EtcdView,
  findingsDuringReboot,
  findingsWithout,
  isOnlyMember,
  memberNeeded,
} from '../../../cluster/etcdView.js';
import type { EtcdMember } from '../../../clients/talosOutput.js';
import { type Environment, isOfARun } from '../../../runtime/contract/runContext.js';
import { effectsOf } from '../../../runtime/contract/nodeChange.js';
import type { ChangeForRules } from '../../request.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import type { Finding } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import type { Step } from '../../../step/step.js';

/** What runs a change. */
export interface Runner {
  /** `pulumi up` without prox-ops. */
  isDirect: boolean;
  /** The pod or CI job that it runs in, in words. */
  temporaryHost: string | undefined;
}

export function runnerOf({ deps: { env } }: Step): Runner {
  return { isDirect: !isOfARun(env), temporaryHost: temporaryHost(env) };
}

/** Names the pod or CI job that this process runs in, whose disk is lost when it ends. Undefined on any other computer. */
export function temporaryHost({ CI = '', KUBERNETES_SERVICE_HOST: pod = '' }: Environment): string | undefined {
  if (pod !== '') return 'a pod';
  return CI === '' ? undefined : 'a CI job (CI is set)';
}

/**
 * A member may go if the others keep a quorum. The only member may go, too, if its data comes back: because its machine keeps
 * its disk, or because prox-ops restores a snapshot on the next VM.
 */
export function spareFindings(
  view: EtcdView,
  member: EtcdMember | undefined,
  change: ChangeForRules,
  runner: Runner,
): Finding[] {
  if (effectsOf(change).vm === 'kept') return findingsDuringReboot(view, member);
  const leavesForGood = change.action === 'remove' || (change.next?.node.role ?? change.role) !== change.role;
  // Then no VM restores the snapshot. A direct `pulumi up` could not resume an interrupted restore.
  if (leavesForGood || runner.isDirect) return findingsWithout(view, member);

  const findings = findingsDuringReboot(view, member);
  if (findings.length > 0 || !isOnlyMember(view, member) || runner.temporaryHost === undefined) return findings;
  // Until the next VM runs, the computer of this run has the only copy of etcd.
  return [
    memberNeeded({
      message: `${change.name} cannot be replaced from ${runner.temporaryHost}, because it is the only control plane. Its etcd would be saved on a disk that ends with this run.`,
      next: person(`run ${proxOps('roll')} on your own machine, at least for ${change.name}`),
    }),
  ];
}
