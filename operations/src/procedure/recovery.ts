import type { Phase } from '../runtime/table.js';
import { proxOps } from '../runtime/remedy.js';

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
  /** The checks have failed because of the node itself. */
  atFault: boolean;
  /** `rollout.rollback: manual` */
  manual: boolean;
  /** Why it cannot get its previous release, in sentences. */
  obstacle?: string | undefined;
}

export interface RecoveryFacts extends ChangeProgress {
  /**
   * - failure: its method has thrown.
   * - stop: Ctrl-C, or something else failed, such as another node of its batch.
   * - resume, abort, rollback: that command has found the node as it is.
   */
  cause: 'failure' | 'stop' | 'resume' | 'abort' | 'rollback';
  /** What the run that resumes does next with the node: it continues the interrupted change, begins another, or removes it. */
  next?: 'same change' | 'other change' | 'removal' | undefined;
  /** The stack file has another machine configuration by now. The old one may be why the cluster is not healthy. */
  hasOldConfiguration?: boolean;
  /** The run that resumes has tried to restore it. */
  restoreFailed?: boolean;
  /** See `Method`. */
  isReversible?: boolean | undefined;
  /** Other nodes of its batch stay out of service. */
  othersOut?: boolean;
  /** Undefined: the change has no previous release, like a reboot. */
  rollback?: RollbackFacts | undefined;
}

export interface RecoveryDecision {
  /** refuse: change nothing. hold: leave the node as it is and keep the lease, so that no other node is touched. */
  action: 'refuse' | 'restore' | 'finish' | 'roll back' | 'hold';
  reason?: string | undefined;
}

/** Their steps record in the lease what is wrong with the node itself. */
const KNOWS_FAULT: readonly (Phase | undefined)[] = ['join', 'etcd join', 'health'];

/** Not the phases of storage: if that does not recover, another change would only move more data. */
export function rollbackMayHelp(failed: Phase | undefined): boolean {
  return failed === 'create VM' || failed === 'configure' || KNOWS_FAULT.includes(failed);
}

/** @param why in sentences. */
export function notRolledBack(why: string): string {
  return `The node was not rolled back, and the rollout lease is still held for it. ${why}`;
}

/** What happens to a node whose change did not simply succeed. The first row that applies decides. */
export function decideRecovery(node: string, facts: RecoveryFacts): RecoveryDecision {
  const { cause, machine, failed, onlyForwards, isReversible, othersOut, rollback } = facts;
  const { next, hasOldConfiguration, restoreFailed } = facts;
  const { atFault, manual, obstacle } = rollback ?? {};
  const noRestore = `${node} cannot return to service. ${onlyForwards ?? 'Its VM was deleted.'}\nTo finish its replacement, run ${proxOps('roll')}`;
  const table: [applies: boolean | undefined, action: RecoveryDecision['action'], reason?: string | undefined][] = [
    [cause === 'rollback' && obstacle !== undefined, 'refuse', obstacle],
    [cause === 'rollback', 'roll back'],
    [machine === 'untouched', 'refuse'],
    [next === 'removal' || (next === 'same change' && !hasOldConfiguration), 'finish'],
    // That change may be the cure.
    [restoreFailed && next === 'other change', 'finish'],
    [restoreFailed, 'hold'],
    [isReversible, 'restore'],
    [machine === 'old' && onlyForwards === undefined, 'restore'],
    [cause === 'abort', 'hold', noRestore],
    // A failed shutdown starts no machine: the power may end at any moment.
    [cause === 'failure' && machine === 'off', 'hold'],
    [cause !== 'failure' || failed === undefined, 'finish', onlyForwards ?? 'Its machine is changed already.'],
    [machine === 'old', 'hold', noRestore],
    // Someone else has deleted it.
    [failed === 'delete VM' && machine === 'changed', 'finish'],
    [!rollback || !rollbackMayHelp(failed), 'hold'],
    [othersOut, 'hold', notRolledBack('Another node of its batch is out of service, too.')],
    [
      KNOWS_FAULT.includes(failed) && !atFault,
      'hold',
      notRolledBack(`Nothing shows that ${node} itself causes the failure.`),
    ],
    [manual, 'hold', notRolledBack('The setting rollout.rollback is manual.')],
    [obstacle !== undefined, 'hold', notRolledBack(obstacle ?? '')],
  ];
  const [, action = 'roll back', reason] = table.find(([applies]) => applies) ?? [];
  return { action, reason };
}
