import { memoize } from 'es-toolkit/function/memoize';
import { holds } from '../../clients/kubernetesObjects.js';
import { hostConflict, storageAlone, storageConflict } from './batchStorage.js';
import { workloadAlone, workloadConflict } from './batchWorkloads.js';
import type { PreflightRequest, NodeChange } from '../request.js';
import { predictDrain } from '../rules/pods/pods.js';
import { Scene } from '../../scheduler/scene.js';
import { valueOf } from '../../runtime/read.js';
import type { ClusterSnapshot, KubernetesState } from '../snapshot.js';

/** Nodes that can be replaced at the same time. */
export interface Batch {
  /** Their indexes in the request, in its order. */
  indexes: number[];
  /** Why this node is replaced alone. */
  alone?: string;
}

/**
 * Groups nodes whose replacements do not affect each other. Only workers are grouped. They must not share a LINSTOR
 * resource, a PodDisruptionBudget that is too small, or a workload without a budget, and the other nodes need room for
 * all of their pods and replicas. If something is not known, a node is replaced alone. Each batch begins with the first
 * remaining node and adds later ones that fit, but never one behind a control plane. Pure.
 * @param apart names of nodes that are always replaced alone.
 */
export function formBatches(
  snapshot: ClusterSnapshot,
  request: PreflightRequest,
  limit: number,
  apart: readonly string[] = [],
): Batch[] {
  const planner = new BatchPlanner(snapshot, request, apart);
  const batches: Batch[] = [];
  for (let left = indexed(request); left.length > 0;) {
    const batch = planner.next(left, limit);
    batches.push(batch);
    left = left.filter(({ index }) => !batch.indexes.includes(index));
  }
  return batches;
}

/** Only the first batch. The following ones depend on the state of the cluster after it. */
export function nextBatch(
  snapshot: ClusterSnapshot,
  request: PreflightRequest,
  limit: number,
  apart: readonly string[] = [],
): Batch {
  return new BatchPlanner(snapshot, request, apart).next(indexed(request), limit);
}

function indexed({ changes }: PreflightRequest): Candidate[] {
  return changes.map((change, index) => ({ change, index }));
}

interface Candidate {
  change: NodeChange;
  index: number;
}

class BatchPlanner {
  private readonly workloads: ReturnType<typeof workloadsIn> | undefined;
  /** Why a node must be replaced alone, regardless of the other nodes. */
  private readonly whyAlone = memoize((change: NodeChange) => this.reasonAlone(change));

  constructor(
    private readonly snapshot: ClusterSnapshot,
    private readonly request: PreflightRequest,
    private readonly apart: readonly string[],
  ) {
    const state = valueOf(snapshot.kubernetes);
    this.workloads = state && workloadsIn(state, request);
  }

  next([first, ...others]: Candidate[], limit: number): Batch {
    if (!first) return { indexes: [] };
    const single = this.whyAlone(first.change);
    if (single !== undefined) return { indexes: [first.index], alone: single };
    const batch = [first];
    let why = 'no other worker is left';
    for (const other of others) {
      if (batch.length >= limit || other.change.role === 'controlplane') break;
      if (batch.some(({ change }) => change.name === other.change.name)) continue;
      const conflict = this.whyAlone(other.change) ?? this.conflict([...batch, other].map(({ change }) => change));
      if (conflict === undefined) batch.push(other);
      else if (batch.length === 1) why = `not with ${other.change.name}: ${conflict}`;
    }
    const indexes = batch.map(({ index }) => index);
    return indexes.length > 1 ? { indexes } : { indexes, alone: why };
  }

  private reasonAlone(change: NodeChange): string | undefined {
    const { name, role, action } = change;
    if (role === 'controlplane') return 'control planes are replaced one at a time';
    if (this.apart.includes(name)) return 'prox-ops itself runs on it';
    if (action !== 'replace') return `only replacements can run in parallel, but the action of ${name} is '${action}'`;
    return this.notInService(name) ?? storageAlone(change, this.snapshot, this.request) ?? this.workloads?.alone(name);
  }

  /** A node with problems is replaced alone, because they may affect other nodes. */
  private notInService(name: string): string | undefined {
    const { kubernetes } = this.snapshot;
    if ('trouble' in kubernetes) return `the Kubernetes API does not answer (${kubernetes.trouble})`;
    const { nodes, lease } = kubernetes.value;
    if (lease?.inProgress.some(({ node }) => node === name)) return `${name} is already out of service`;
    const node = nodes.find(({ metadata }) => metadata.name === name);
    if (!node) return `Kubernetes has no node ${name}`;
    if (!holds(node, 'Ready')) return `${name} is not Ready`;
    return node.spec?.unschedulable === true ? `${name} is cordoned` : undefined;
  }

  /** Why these nodes cannot be replaced together, although none of them must be replaced alone. */
  private conflict(changes: NodeChange[]): string | undefined {
    const names = changes.map(({ name }) => name);
    return (
      storageConflict(changes, this.snapshot, this.request.settings) ??
      hostConflict(changes, this.snapshot, this.request) ??
      this.workloads?.conflict(names)
    );
  }
}

function workloadsIn(state: KubernetesState, { settings }: PreflightRequest) {
  const scene = new Scene(state);
  const drainOf = memoize((node: string) => predictDrain(node, scene, settings, state.controllers));
  return {
    alone: (node: string) => workloadAlone(drainOf(node)),
    conflict: (nodes: string[]) => workloadConflict(nodes.map(drainOf), state.budgets, scene),
  };
}
