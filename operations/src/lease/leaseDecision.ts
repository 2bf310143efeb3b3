import { omit } from 'es-toolkit/object/omit';
import type { Holder, Processes } from '../runtime/processes/processes.js';
import { withNode, type NodeInProgress, type RolloutLease } from './leaseRecord.js';
import { proxOps } from '../runtime/findings/remedy.js';

/** Who asks for the rollout lease, and for which node. */
export interface LeaseRequest {
  node: string;
  run: string;
  holder: string;
  /** Milliseconds since the epoch. */
  now: number;
  /** The workers that the run replaces as a batch, including this one. Empty: one node at a time. */
  batch: readonly string[];
  /**
   * Whether the node may be drained while others of its batch are out of service. Only the run's own process may do that,
   * because it drains one node after the other. An engine works on several at once, so it only continues with drained nodes.
   */
  opens: boolean;
  /** The Proxmox host that the run drains or resumes. */
  host?: string | undefined;
}

export type LeaseDecision =
  /** This process already holds the lease. */
  | { kind: 'continue'; progress: NodeInProgress | undefined }
  /** The lease is free; `from` names a previous holder that is proved gone. */
  | { kind: 'take'; progress: NodeInProgress | undefined; from?: string }
  /** The holder is on another machine and may be gone: watch whether it renews the lease. */
  | { kind: 'observe'; progress: NodeInProgress | undefined; from: string }
  | { kind: 'refuse'; found: string; next: string };

/** Step name in the lease while records of an orphaned machine are removed. */
export const ORPHAN_STEP = 'orphan';

/** Whether `asking` may take the lease. Pure: `gone` is passed in. */
export function decideLease(
  record: RolloutLease | undefined,
  asking: LeaseRequest,
  gone: Processes['gone'],
): LeaseDecision {
  if (!record) return { kind: 'take', progress: undefined };
  const { holder } = record;
  const progress = record.inProgress.find(({ node }) => node === asking.node);
  const others = record.inProgress.filter((node) => node !== progress);
  const ours = holder === asking.holder && record.run === asking.run;
  const held = holder !== '' && !ours && !isSameBatch(record, asking);
  const blocking = blockingNodes(record, asking, others);
  if (blocking.length > 0) return refuseForOthers(blocking, held ? holder : '', record, gone);
  if (ours) return { kind: 'continue', progress };
  if (!held) return { kind: 'take', progress };
  return decideHeld(record, progress, asking, gone);
}

/** Nodes in progress that keep this run out. A drained host and a rollout never share the lease. */
function blockingNodes(record: RolloutLease, asking: LeaseRequest, others: NodeInProgress[]): NodeInProgress[] {
  if (record.host !== asking.host) return record.inProgress;
  return record.host !== undefined || mayJoinBatch(record, asking, others) ? [] : others;
}

/**
 * The run's own process drains and restores a batch, and the engines that it starts replace the VMs in between. They
 * belong to the same run, so each may take the lease from the other while that one is alive.
 */
function isSameBatch(record: RolloutLease, { run, node }: LeaseRequest): boolean {
  if (record.run !== run) return false;
  return (record.batch ?? []).includes(node) || record.process?.engine?.length === 0;
}

/**
 * A node may be out of service at the same time as others only if all of them are in one batch. The batch must be
 * recorded in the lease by this run; a node that is already out may also be finished by a later run.
 */
function mayJoinBatch(
  record: RolloutLease,
  { node, run, batch, opens }: LeaseRequest,
  others: NodeInProgress[],
): boolean {
  const together = [node, ...others.map((other) => other.node)];
  if (!together.every((name) => batch.includes(name))) return false;
  const out = record.inProgress.some((other) => other.node === node);
  return out || (opens && record.run === run && together.every((name) => record.batch?.includes(name)));
}

/** Two nodes must never be out of service at once, even if the run that drained the other one has ended. */
function refuseForOthers(
  others: NodeInProgress[],
  holder: string,
  record: RolloutLease,
  gone: Processes['gone'],
): LeaseDecision {
  if (record.host !== undefined)
    return { kind: 'refuse', found: `host ${record.host} is drained`, next: proxOps(`host resume ${record.host}`) };
  const lives = holder !== '' && !(record.process && gone(record.process));
  const by = lives ? `; ${holder} is working on it` : '';
  const found = others.map(
    ({ node, step }) => `node ${node} is out of service (step ${step}, run ${record.run || 'unknown'}${by})`,
  );
  const orphan = others.some(({ step }) => step === ORPHAN_STEP);
  // Without the names, the advice would continue the running command, which may have chosen other nodes.
  const roll = proxOps(`roll --nodes ${others.map(({ node }) => node).join(' ')}`);
  const finish = orphan
    ? `finish its removal: ${proxOps('orphans --delete')}`
    : `finish that node: ${roll}\nTo return it to service unchanged instead, run ${proxOps('abort')}`;
  return { kind: 'refuse', found: found.join('; '), next: lives ? `wait for ${holder}, then ${finish}` : finish };
}

function decideHeld(
  record: RolloutLease,
  progress: NodeInProgress | undefined,
  asking: LeaseRequest,
  gone: Processes['gone'],
): LeaseDecision {
  const { holder, process } = record;
  const proof = process && gone(process);
  if (proof === true) return { kind: 'take', progress, from: holder };
  const age = Math.round((asking.now - record.renewedAt) / 1000);
  // In the future by more than that, one of the clocks is wrong: then only watching the lease shows whether it is renewed.
  const fresh = Math.abs(age) < record.seconds;
  if (proof === false || fresh) {
    return {
      kind: 'refuse',
      found: `${holder} holds it (run ${record.run || 'unknown'}, renewed ${Math.max(age, 0)} s ago)`,
      next: `wait until ${holder} has finished, or stop it, then run the same command again`,
    };
  }
  return { kind: 'observe', progress, from: holder };
}

/** The record after the lease was taken for a node. */
export function acquiredLease(
  record: RolloutLease | undefined,
  asking: LeaseRequest,
  process: Holder,
  progress: NodeInProgress,
  seconds: number,
): RolloutLease {
  const before: Partial<RolloutLease> = { ...record };
  // A new node does not inherit the batch of an earlier run. A node in progress keeps it until it is restored.
  const continued = record?.inProgress.some(({ node }) => node === progress.node);
  if (!continued) delete before.batch;
  if (before.inProgress?.length === 0 && before.baseline?.run !== asking.run) delete before.baseline;
  if (before.baseline?.boots) {
    // The run may reboot a node for which it takes the lease. And between two runs, anything may have rebooted the others.
    const { boots, run } = before.baseline;
    before.baseline = { ...before.baseline, boots: run === asking.run ? omit(boots, [asking.node]) : {} };
  }
  const taken: RolloutLease = {
    ...before,
    holder: asking.holder,
    run: asking.run,
    process,
    renewedAt: asking.now,
    acquiredAt: record?.holder === asking.holder ? record.acquiredAt : asking.now,
    seconds,
    inProgress: record?.inProgress ?? [],
    transitions: (record?.transitions ?? 0) + (record && record.holder !== asking.holder ? 1 : 0),
    ...(asking.batch.length > 0 && { batch: [...asking.batch] }),
    ...(asking.host !== undefined && { host: asking.host }),
  };
  return withNode(taken, progress);
}
