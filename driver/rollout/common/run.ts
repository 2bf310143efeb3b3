import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { type Consents, NO_CONSENTS, type Permissions } from '../../engine/pulumi/engine';
import { combinePermissions } from '../../plan/permissions';
import { planPorts } from '../../plan/ports';
import { isOnlyDeleted, type PlannedNode } from '../../plan/rollPlan';
import type { RunSession } from '../../run/session';

/** A command with its stack. That is enough to read, to plan and to repair the state, but not to change a node. */
export interface Session extends Readonly<Omit<RunSession, 'aside'>> {
  readonly stack: Stack;
  readonly policyPacks: string[];
}

/** A session whose plan is confirmed. The steps and the engine refuse whatever it does not permit. */
export interface Run extends Session {
  readonly permissions: Permissions;
  readonly consents: Consents;
  readonly basis: Basis;
  /** Names of the nodes whose new VMs can be linked clones, and of those whose next system disks can be copied before the drain. */
  readonly clones: { linkable: readonly string[]; copyable: readonly string[] };
  readonly batch: Batch;
  /** Called before each engine update. */
  readonly beforeUpdate: () => Promise<void>;
  /** The only part that changes. All copies of a run share it. */
  readonly progress: Progress;
}

/** What the plan of a run was made from. `reboot`, `abort` and `host` read only the cluster. */
export type Basis = { of: 'cluster' } | PreviewBasis;

interface PreviewBasis extends Digests {
  of: 'preview';
  /** Our policies have checked that preview, so they need not check each update again. */
  isChecked: boolean;
  /** The URNs that it deletes, and those that it creates. */
  deleted: readonly string[];
  created: readonly string[];
}

export interface Digests {
  /** Of the program and the stack's files. */
  planDigest: string;
  /** The same without the stack's files. */
  programDigest: string;
}

/** The change that is under way. */
interface Batch {
  /** Names of the workers that are out of service at the same time. Empty: one node at a time. */
  together: readonly string[];
  /** Names of the nodes whose next system disks are copied already. */
  copied: readonly string[];
  /** Seconds that a changed node is watched once it is healthy. */
  watch: number;
  /** The node that the run changes next. Its test pods are started during this change. */
  nextNode?: string | undefined;
}

export interface Progress {
  /** Names of the nodes that still lack the VM which was gone when the plan was made. The steps do not wait for them. */
  goneNodes: string[];
  /**
   * The nodes that were recorded without the engine, by name.
   * `isComplete`: the machine and the state have the very configuration that an update would send.
   */
  readonly awaitingUpdate: Map<string, { node: PlannedNode; inRun: NodeInRun; isComplete: boolean }>;
}

/** The run of a command that has only a part of a session, like `shutdown` without a state. */
export type Confirmed<Given> = Given & Omit<Run, keyof Session>;

export const CLUSTER_ONLY: Basis = { of: 'cluster' };

/** Call it only for what the user has confirmed, or to return a node to service. `confirmRun` also asks and logs. */
export function startRun<Given>(
  session: Given,
  permissions: Permissions,
  basis: Basis = CLUSTER_ONLY,
  consents: Consents = NO_CONSENTS,
): Confirmed<Given> {
  return {
    ...session,
    permissions,
    consents,
    basis,
    clones: { linkable: [], copyable: [] },
    batch: { together: [], copied: [], watch: 0 },
    beforeUpdate: () => Promise.resolve(),
    progress: { goneNodes: [], awaitingUpdate: new Map() },
  };
}

/** Call it before the preview, so that an edit during the preview counts as a later one. */
export function readDigests(stack: Stack): Digests {
  const ports = planPorts(stack);
  return { planDigest: ports.planDigest(stack), programDigest: ports.programDigest(stack) };
}

/** @param changes all resources of the preview. */
export function basisOf(
  { planDigest, programDigest }: Digests,
  changes: ResourceChange[],
  policies: 'checked' | 'unchecked',
): Basis {
  const urnsOf = (some: ResourceChange[]): string[] => some.map(({ urn }) => urn);
  const [deleted, created] = [changes.filter(isOnlyDeleted), changes.filter(({ ops }) => ops.includes('create'))];
  const isChecked = policies === 'checked';
  return { of: 'preview', planDigest, programDigest, isChecked, deleted: urnsOf(deleted), created: urnsOf(created) };
}

/** A run that may also do this. */
export function withPermissions(run: Run, permissions: Permissions): Run {
  return { ...run, permissions: combinePermissions(run.permissions, permissions) };
}

export function withBatch(run: Run, batch: Partial<Batch>): Run {
  return { ...run, batch: { ...run.batch, ...batch } };
}

/** Whether several nodes are out of service at the same time. */
export function isParallel({ batch }: Pick<Run, 'batch'>): boolean {
  return batch.together.length > 0;
}

/** For what must finish once it has begun: Ctrl-C does not interrupt it. */
export function unstoppable<Given extends Session>(session: Given): Given {
  return { ...session, signal: new AbortController().signal };
}
