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
  /** There is evidence against the node itself. Where it has failed says nothing about that. */
  atFault: boolean;
  /** What explains the failure instead, in sentences, if its error does not say that. */
  outsideCause?: string | undefined;
  /** `rollout.rollback: manual` */
  manual: boolean;
  /** Why this run cannot give it its previous release, in sentences. */
  obstacle?: string | undefined;
}

export interface RecoveryFacts extends ChangeProgress {
  /**
   * - failure: its method has thrown.
   * - stop: Ctrl-C, or something else failed, such as another node of its batch.
   * - resume, abort: that command has found the node as it is.
   */
  cause: 'failure' | 'stop' | 'resume' | 'abort';
  /** What the run that resumes does next with the node: it continues the interrupted change, begins another, or removes it. */
  next?: 'same change' | 'other change' | 'removal' | undefined;
  /** The stack file has another machine configuration by now. The old one may be why the cluster is not healthy. */
  hasOldConfiguration?: boolean;
  /** The run that resumes has tried to restore it. */
  restoreFailed?: boolean;
  /** See `ChangeMethod`. */
  isReversible?: boolean | undefined;
}

export interface RecoveryDecision {
  /**
   * - refuse: change nothing.
   * - restore: return the node to service as it was.
   * - finish: continue its change to the end.
   * - roll back: give it its previous release, unless `whyNoRollback` has a reason. Then it is held.
   * - hold: leave it as it is and keep the lease, so that no other node is touched.
   */
  action: 'refuse' | 'restore' | 'finish' | 'roll back' | 'hold';
  reason?: string | undefined;
}

/** @param why in sentences. */
export function notRolledBack(why: string): string {
  return `The node was not rolled back, and the rollout lease is still held for it. ${why}`;
}

/** A row of the table: if its condition holds, this is the decision. */
type Row = [applies: boolean | undefined, action: RecoveryDecision['action'], reason?: string | undefined];

/** What happens to a node whose change did not simply succeed. The first row that applies decides. */
export function decideRecovery(node: string, facts: RecoveryFacts): RecoveryDecision {
  const table = [...oldMachineRows(facts), ...forwardRows(node, facts)];
  const [, action = 'roll back', reason] = table.find(([applies]) => applies) ?? [];
  return { action, reason };
}

/** Can the node return to service as it was, and should it? */
function oldMachineRows(facts: RecoveryFacts): Row[] {
  const { machine, next, hasOldConfiguration, restoreFailed, isReversible, onlyForwards } = facts;
  return [
    // Its first check has refused, so there is nothing to undo.
    [machine === 'untouched', 'refuse'],
    // A killed run has drained it, and this run would drain it again. If the user has corrected its configuration since,
    // it is restored first: with the old one, the cluster may never be healthy enough to continue.
    [next === 'removal' || (next === 'same change' && !hasOldConfiguration), 'finish'],
    // Its machine does not come back, and the user has planned something else for it, such as a new VM. That may repair it.
    [restoreFailed && next === 'other change', 'finish'],
    // Nothing in the plan would repair it, and a second node must not leave while it is down.
    [restoreFailed, 'hold'],
    // New settings have failed. Restoring reverts them, however far the change has come.
    [isReversible, 'restore'],
    // The usual case: a drain has timed out, and the old machine still runs.
    [machine === 'old' && onlyForwards === undefined, 'restore'],
  ];
}

/** The node cannot return as it was. Should its change continue? */
function forwardRows(node: string, { cause, machine, failed, onlyForwards }: RecoveryFacts): Row[] {
  const noRestore = `${node} cannot return to service. ${onlyForwards ?? 'Its VM was deleted.'}\nTo finish its replacement, run ${proxOps('roll')}`;
  return [
    // `abort` only undoes. It must not create the VM that the user wanted to prevent.
    [cause === 'abort', 'hold', noRestore],
    // A failed shutdown starts no machine: the power may end at any moment.
    [cause === 'failure' && machine === 'off', 'hold'],
    // Ctrl-C, a killed run or another node has interrupted it. Nothing is wrong with this one, and stopping would leave it down.
    [cause !== 'failure' || failed === undefined, 'finish', onlyForwards ?? 'Its machine is changed already.'],
    // A step of this node has failed before its machine was changed. To continue would skip that step's guard.
    [machine === 'old', 'hold', noRestore],
    // The deletion has failed, but the VM is gone: someone else has deleted it. The next VM can be created.
    [failed === 'delete VM' && machine === 'changed', 'finish'],
    // Proxmox has not deleted its VM, so the new release has never run.
    [machine === 'deleting', 'hold'],
  ];
}

/** @param othersOut other nodes of its batch stay out of service. @returns undefined if the failed node is rolled back. */
export function whyNoRollback(
  node: string,
  { atFault, outsideCause, manual, obstacle }: RollbackFacts,
  othersOut: boolean,
): string | undefined {
  // A rollback is another change, and its checks need the other nodes.
  if (othersOut) return 'Another node of its batch is out of service, too.';
  // For example, Proxmox has missed a request, or an application on another node is down. The previous release would fail, too.
  if (!atFault) return outsideCause ?? `Nothing shows that ${node} itself causes the failure.`;
  // The user wants to examine a failed node first.
  if (manual) return 'The setting rollout.rollback is manual.';
  // The previous release cannot run here any more, for example because etcd was upgraded.
  return obstacle;
}
