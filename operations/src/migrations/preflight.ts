import type { Kubernetes } from '../clients/kubernetes.js';
import type { Api } from '../dataDisk/holder.js';
import * as admission from '../preflight/rules/pods/admission.js';
import * as batches from '../preflight/batches/batches.js';
import * as dataDisks from '../preflight/rules/storage/dataDisks.js';
import * as problems from '../preflight/findProblems.js';
import type * as current from '../preflight/request.js';
import type { KubernetesState, ClusterSnapshot } from '../preflight/snapshot.js';
import { published, type PublishedFinding as Finding } from '../runtime/findings/finding.js';
import type { Processes } from '../runtime/processes/processes.js';

/** A change as the package exports it: each one that drains the node in place is `replace` with `keepsVm`. */
interface ReleasedNodeChange extends Omit<current.NodeChange, 'dataDisk'> {
  action: 'replace' | 'finish' | 'add' | 'remove' | 'kubernetes';
  /** The kept VM is shut down and started again. */
  restartsVm?: true;
  /** The next VM gets the node's data disk with everything on it. */
  keepsDataDisk?: true;
}

interface ReleasedPreflightRequest extends current.PreflightRequest {
  changes: ReleasedNodeChange[];
}

interface ReleasedPreflight extends Omit<problems.Preflight, 'findings'> {
  findings: Finding[];
}

export function findProblems(
  snapshot: ClusterSnapshot,
  request: ReleasedPreflightRequest,
  controlPlanes: string[],
  gone?: Processes['gone'],
): ReleasedPreflight {
  const changes = request.changes.map(withDataDiskOfPlan).map(withAction);
  const found = problems.findProblems(snapshot, { ...request, changes }, controlPlanes, gone);
  return { ...found, findings: found.findings.map(published) };
}

function withAction(change: ReleasedNodeChange): current.NodeChange {
  if (change.action !== 'replace' || !change.keepsVm) return change;
  return { ...change, action: change.restartsVm ? 'restart' : 'upgrade' };
}

function withDataDiskOfPlan(change: ReleasedNodeChange): ReleasedNodeChange & current.NodeChange {
  return change.keepsDataDisk ? { ...change, dataDisk: { custody: 'held', change: 'replace' } } : change;
}

function withDataDisksOfPlan(request: ReleasedPreflightRequest): current.PreflightRequest {
  return { ...request, changes: request.changes.map(withDataDiskOfPlan) };
}

// These do not ask whether a VM is restarted, so they need no other action.
type Batching<T> = (
  snapshot: ClusterSnapshot,
  request: ReleasedPreflightRequest,
  limit: number,
  apart?: readonly string[],
) => T;
type Admission = (
  kubernetes: Kubernetes,
  state: KubernetesState,
  request: ReleasedPreflightRequest,
) => Promise<Finding[]>;
type DataDisks = (api: Api, cluster: string, changes: ReleasedNodeChange[], backedUp?: boolean) => Promise<Finding[]>;

export const formBatches: Batching<batches.Batch[]> = (snapshot, request, ...rest) =>
  batches.formBatches(snapshot, withDataDisksOfPlan(request), ...rest);
export const nextBatch: Batching<batches.Batch> = (snapshot, request, ...rest) =>
  batches.nextBatch(snapshot, withDataDisksOfPlan(request), ...rest);
export const admissionFindings: Admission = async (...args) =>
  (await admission.admissionFindings(...args)).map(published);
export const dataDiskFindings: DataDisks = async (api, cluster, changes) =>
  (await dataDisks.dataDiskFindings(api, cluster, changes.map(withDataDiskOfPlan))).map(published);

export type {
  ReleasedNodeChange as NodeChange,
  ReleasedPreflight as Preflight,
  ReleasedPreflightRequest as PreflightRequest,
};
