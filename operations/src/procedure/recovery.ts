import type { NewFailure, RollbackEvidence } from '../node/ownFault.js';
import type { Phase } from '../runtime/contract/table.js';
import { proxOps } from '../runtime/findings/remedy.js';

/** How far the change of a node has come. */
export interface ChangeProgress {
  /**
   * - untouched: no step has changed anything.
   * - old: the node may be out of service, but its machine is as before.
   * - deleting: its VM exists, and may be gone at any moment.
   * - changed: its old VM is deleted, or runs something else.
   * - off: the machines of a host or of the cluster are being shut down.
   */
  machine: 'untouched' | 'old' | 'deleting' | 'changed' | 'off';
  /** The phase in which the node itself failed. Undefined: the engine or another node of its batch has failed. */
  failed?: Phase | undefined;
  /** Why its old machine cannot return to service, in sentences. */
  onlyForwards?: string | undefined;
}

export interface RollbackFacts {
  /** Where the node has failed says nothing about its release. */
  evidence: RollbackEvidence;
  /** `rollout.rollback: manual` */
  manual: boolean;
  /** Why this run cannot give it its previous release, in sentences. */
  obstacle?: string | undefined;
}

export interface RecoveryFacts extends ChangeProgress {
  /**
   * - failure: its method has thrown.
   * - failed join: its method has thrown while the node was being finished.
   * - stop: Ctrl-C, or something else failed, such as another node of its batch.
   * - resume, abort: that command has found the node as it is.
   */
  cause: 'failure' | 'failed join' | 'stop' | 'resume' | 'abort';
  /** See `ChangeMethod`. */
  isReversible?: boolean | undefined;
}

export interface RecoveryDecision {
  /**
   * - refuse: change nothing.
   * - restore: return the node to service as it was.
   * - finish: continue its change to the end.
   * - roll back: give it its previous release, unless `decideRollback` has a reason against it. Then it is held.
   * - hold: leave it as it is and keep the lease, so that no other node is touched.
   */
  action: 'refuse' | 'restore' | 'finish' | 'roll back' | 'hold';
  reason?: string | undefined;
}

/** @param why in sentences. */
export function notRolledBack(why: string): string {
  return `The node was not rolled back, and the rollout lease is still held for it. ${why}`;
}

/** What happens to a node whose change did not simply succeed. The first case that applies decides. */
export function decideRecovery(node: string, facts: RecoveryFacts): RecoveryDecision {
  const { cause, machine, failed, onlyForwards, isReversible } = facts;
  if (cause === 'failed join') return afterFailedJoin(facts);
  // Its first check has refused, so there is nothing to undo.
  if (machine === 'untouched') return { action: 'refuse' };
  // New settings have failed. Restoring reverts them, however far the change has come.
  if (isReversible) return { action: 'restore' };
  // The usual case: a drain has timed out, and the old machine still runs.
  if (machine === 'old' && onlyForwards === undefined) return { action: 'restore' };

  const noRestore = `${node} cannot return to service. ${onlyForwards ?? 'Its VM was deleted.'}\nTo finish its replacement, run ${proxOps('roll')}`;
  // `abort` only undoes. It must not create the VM that the user wanted to prevent.
  if (cause === 'abort') return { action: 'hold', reason: noRestore };
  // A failed shutdown starts no machine: the power may end at any moment.
  if (cause === 'failure' && machine === 'off') return { action: 'hold' };
  // Ctrl-C, a killed run or another node has interrupted it. Nothing is wrong with this one, and stopping would leave it down.
  if (cause !== 'failure' || failed === undefined)
    return { action: 'finish', reason: onlyForwards ?? 'Its machine is changed already.' };

  // A step of this node has failed before its machine was changed. To continue would skip that step's guard.
  if (machine === 'old') return { action: 'hold', reason: noRestore };
  // Proxmox has not deleted its VM, so the new release has never run.
  if (machine === 'deleting') return { action: 'hold' };
  // If the deletion has failed, but the VM is gone, someone else has deleted it. The next VM can be created.
  return { action: failed === 'delete VM' ? 'finish' : 'roll back' };
}

/** The node is not finished a second time, and only a reversible method can still restore it. */
function afterFailedJoin({ machine, failed, onlyForwards, isReversible }: RecoveryFacts): RecoveryDecision {
  if (isReversible && machine !== 'untouched') return { action: 'restore' };
  const hasNewMachineFailed = machine === 'changed' && failed !== undefined && failed !== 'delete VM';
  return hasNewMachineFailed ? { action: 'roll back' } : { action: 'hold', reason: onlyForwards };
}

/** @param othersOut other nodes of its batch stay out of service. @returns the failure for which the node is rolled back, or why it is not. */
export function decideRollback(
  node: string,
  { evidence, manual, obstacle }: RollbackFacts,
  othersOut: boolean,
): NewFailure | string {
  // A rollback is another change, and its checks need the other nodes.
  if (othersOut) return 'Another node of its batch is out of service, too.';
  // For example, Proxmox has missed a request, or an application on another node is down. The previous release would fail, too.
  if (evidence.is === 'explained') return evidence.why;
  if (evidence.is === 'none') return `Nothing shows that ${node} itself causes the failure.`;
  // The user wants to examine a failed node first.
  if (manual) return 'The setting rollout.rollback is manual.';
  // The previous release cannot run here any more, for example because etcd was upgraded.
  return obstacle ?? evidence;
}
