import type { Finding } from '../runtime/findings/finding.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import { missingOf, type ServingObjects } from './missing.js';
import { reportedRelease, type ServedByNode } from './served.js';

/**
 * What a node served whose change is finished. The lease keeps it for the rest of the rollout: an application may fail
 * after the health checks have passed, and must not count as "already failing" for the next node.
 */
export interface EarlierNode extends ServedByNode {
  /** The last run that was responsible for it. */
  run: string;
  /** Some of it was missing, or is not checked yet. Then it counts for every later run. */
  due?: boolean;
  /** Of a removed node, which has no health checks: until when it counts for every run, in milliseconds since the epoch. */
  dueUntil?: number;
}

/** Who asks, and when. A plan has no run. */
export interface Moment {
  run?: string;
  now: number;
}

/** Characters. All annotations of an object together may have 256 KiB. */
const MOST = 100_000;

/** Whether the change of `next` continues the rollout of this record: the same run, or the same upgrade. */
export function continues(record: EarlierNode, next: Node, nodes: Node[], { run, now }: Moment): boolean {
  if (record.run === run || record.due === true || now < (record.dueUntil ?? 0)) return true;
  const changed = nodes.find(({ metadata }) => metadata.name === record.node);
  return changed !== undefined && reportedRelease(changed) !== record.from && reportedRelease(next) === record.from;
}

/**
 * What must be back before `next` leaves. Nothing if `next` is broken, or lacks something itself: then its replacement
 * or rollback is the repair.
 */
export function awaitedBefore(next: Node, records: EarlierNode[], cluster: ServingObjects, moment: Moment): Finding[] {
  const binding = records.filter((record) => continues(record, next, cluster.nodes, moment));
  const own = binding.filter(({ node }) => node === next.metadata.name);
  if (!holds(next, 'Ready') || missingOf(own, cluster, moment.now).length > 0) return [];
  return missingOf(binding, cluster, moment.now);
}

/** The newest records that fit into the lease. */
export function recordsThatFit(records: EarlierNode[]): EarlierNode[] {
  return JSON.stringify(records).length > MOST ? recordsThatFit(records.slice(1)) : records;
}
