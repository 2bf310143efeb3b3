import type { RolloutLease } from '@prox-ops/operations';
import { planCluster } from '../../config/plan';
import type { Slot, StackConfig } from '../../config/schema';
import type { Phase } from '../run/phases';
import type { PlannedNode } from '../plan/plan';
import { tryReadLease } from './lease';
import { reconcile } from './reconcile';
import type { RollOptions, ReplacementOptions } from './update';
import type { Outcome } from '../run/runLog';
import { setNodeSlot, stackConfig, stackFileOf } from '../stack/stackFile';
import { NodeReplacement } from './nodeReplacement';
import { noWayBack } from './wayBack';

/**
 * A rollback helps when one of these phases failed: the new release did not come up, or made the cluster unhealthy. It
 * does not help when storage failed to restore its replicas: another replacement would only move more data.
 */
const ROLLBACK_HELPS: readonly Phase[] = ['create VM', 'configure', 'join', 'etcd join', 'health'];

/** Their steps record in the lease what is wrong with the node itself. */
const KNOWS_FAULT: readonly Phase[] = ['join', 'etcd join', 'health'];

/** The slot that the node does not use. */
export function otherSlot(config: StackConfig, node: string): Slot {
  return (config.nodes[node]?.release ?? config.releases.active) === 'a' ? 'b' : 'a';
}

/** The other slot, when it has the Talos release that the node ran before. */
export function previousSlot(config: StackConfig, node: string, ran: string | undefined): Slot | undefined {
  const other = otherSlot(config, node);
  return ran !== undefined && config.releases[other]?.talos === ran ? other : undefined;
}

/**
 * Replaces a node by one of its previous release after its replacement failed. The stack file keeps the node
 * on that release, so that the next `up` does not undo the rollback.
 * @returns `unfinished` when the node stays as it is: a rollback is switched off, not possible, or would not help.
 */
export async function rollBackAfterFailure(
  options: RollOptions,
  node: PlannedNode,
  failed: Phase | undefined,
  why: string,
): Promise<Outcome> {
  if (failed === undefined || !ROLLBACK_HELPS.includes(failed)) return 'unfinished';
  const lease = await tryReadLease(options.stack);
  if (KNOWS_FAULT.includes(failed) && !isAtFault(lease, node.name))
    return keep(options, node.name, `the failure is not caused by ${node.name} itself`);
  const config = await stackConfig(options.stack);
  const slot = previousSlot(config, node.name, node.from);
  if (config.rollout.rollback === 'manual') return keep(options, node.name, 'rollout.rollback is manual');
  if (slot === undefined) return keep(options, node.name, 'no release slot has the release that it ran before');
  // The lease exists since the node left. While the only control plane is replaced, there is no API that could answer.
  if (lease === undefined && planCluster(config).controlPlanes.length > 1)
    return keep(options, node.name, `the Kubernetes API does not answer, so ${node.name} may be healthy`);
  const problem = await noWayBack(options.stack, node.name, node.from ?? node.to, 'roll back');
  if (problem !== undefined) return keep(options, node.name, problem);
  const outcome = await rollBack(options, node, slot, why);
  if (outcome === 'rolled back') return outcome;
  if (outcome === 'unfinished') {
    options.log.progress(failedRollback(node.name, node.from), node.name);
    return outcome;
  }
  // The new VM still exists, and may be healthy by now: the next run must not delete it.
  await setNodeSlot(stackFileOf(options.stack), node.name, config.nodes[node.name]?.release);
  if (outcome !== 'restored') return keep(options, node.name, 'the rollback could not start');
  options.log.progress(`not rolled back: it is healthy, and stays on ${node.to}`, node.name);
  return outcome;
}

/** False when the cluster is silent. */
function isAtFault(lease: RolloutLease | undefined, name: string): boolean {
  return lease?.inProgress.some(({ node, fault = '' }) => node === name && fault !== '') ?? false;
}

function keep({ log }: RollOptions, node: string, reason: string): Outcome {
  log.progress(`not rolled back: ${reason}. The rollout lease is still held for it`, node);
  return 'unfinished';
}

function failedRollback(node: string, release: string | undefined): string {
  return (
    `the rollback to ${release ?? 'the previous release'} failed as well. No other node was changed, and the rollout lease ` +
    `is still held for ${node}. Find the cause with: prox-ops status. Fix it, then: prox-ops roll --nodes ${node}, which finishes the rollback`
  );
}

/** Replaces a node by one of another slot's release. When that fails as well, the node stays as it is. */
export async function rollBack(
  options: ReplacementOptions,
  node: PlannedNode,
  slot: Slot,
  why: string,
): Promise<Outcome> {
  const { stack, log } = options;
  const to = (await stackConfig(stack)).releases[slot]?.talos ?? '';
  await reconcile({ stack, log });
  await setNodeSlot(stackFileOf(stack), node.name, slot);
  // The release that the node runs now. In a plan for the rollback it is `from`, in that of the failed replacement `to`.
  const from = node.to === to ? (node.from ?? '') : node.to;
  log.emit({ type: 'rollback.started', node: node.name, from, to, why });
  const rollback: PlannedNode = { ...node, from, to, action: 'roll back' };
  // Ctrl-C does not interrupt a rollback.
  return new NodeReplacement({ ...options, signal: new AbortController().signal }, rollback).run(0, 1);
}
