import { formBatches, nextBatch, type Batch } from '@prox-ops/operations/preflight/batches/batches';
import type { Stack } from '@pulumi/pulumi/automation';
import { EMPTY_PLAN, type PlannedNode } from './rollPlan';
import { readClusterSnapshot, type RolloutContext } from './rolloutContext';
import { preflightRequest } from './preflightRequest';
import { StackView } from '../engine/view';

/** Nodes that are replaced at the same time. */
export interface PlannedBatch {
  nodes: PlannedNode[];
  /** Why a single node is not replaced together with others. */
  alone?: string;
}

interface BatchOptions {
  /** The largest number of workers in a batch. */
  parallel: number;
  /** The node that the driver itself runs on. It is always alone in its batch. */
  ownNode?: string | undefined;
}

/** All batches, as the cluster is now. A roll plans each batch again, because the cluster changes. */
export function planBatches(
  nodes: PlannedNode[],
  { snapshot, config }: RolloutContext,
  { parallel, ownNode }: BatchOptions,
): PlannedBatch[] {
  if ('unbuilt' in snapshot) return nodes.map((node) => ({ nodes: [node], alone: 'the cluster was never built' }));
  const request = preflightRequest({ ...EMPTY_PLAN, nodes }, config);
  return formBatches(snapshot, request, parallel, alwaysAlone(ownNode)).map((batch) => planned(batch, nodes));
}

/** The next batch of the nodes that are left, as the cluster is now. */
export async function planNextBatch(
  stack: Stack,
  { parallel, ownNode }: BatchOptions,
  left: PlannedNode[],
): Promise<PlannedBatch> {
  if (parallel < 2) return { nodes: left.slice(0, 1) };
  const view = new StackView(stack);
  const [config, snapshot] = [await view.config(), await readClusterSnapshot(view)];
  if ('unbuilt' in snapshot) return { nodes: left.slice(0, 1), alone: snapshot.unbuilt };
  const request = preflightRequest({ ...EMPTY_PLAN, nodes: left }, config);
  return planned(nextBatch(snapshot, request, parallel, alwaysAlone(ownNode)), left);
}

function alwaysAlone(ownNode: string | undefined): string[] {
  return ownNode === undefined ? [] : [ownNode];
}

function planned({ indexes, alone }: Batch, nodes: PlannedNode[]): PlannedBatch {
  const chosen = indexes.flatMap((index) => nodes[index] ?? []);
  return { nodes: chosen, ...(alone !== undefined && { alone }) };
}
