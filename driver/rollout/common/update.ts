import type { NodeInRun, RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack, EngineEvent } from '@pulumi/pulumi/automation';
import { HOOK_PROGRESS } from '@prox-ops/operations/runtime/contract/progress';
import { planCluster } from '../../../config/plan';
import { narrowsTo } from '../../../config/run/narrowing';
import {
  type Consents,
  type Permissions,
  update,
  type UpdateOptions,
  withoutColourCodes,
} from '../../engine/pulumi/engine';
import { recordInstalledAddOns } from '../../engine/repairs/installedAddOns';
import { loosenDependencies } from '../../engine/repairs/repairs';
import type { StackState } from '../../engine/state/state';
import { targetedUpdate } from '../../engine/pulumi/targets';
import { removedNodes } from '../../plan/renamedNodes';
import { stackConfig } from '../../stack/stackFile';
import { OWN_PACK } from '../../engine/policyPacks/policyPacks';
import type { EarlyOptions } from '../../plan/earlyBlockers';
import { planPorts } from '../../plan/ports';
import type { PreflightReport } from '../../plan/preflightReport';
import type { PlannedNode, RollPlan } from '../../plan/rollPlan';
import type { RunLog } from '../../run/runLog';
import type { FailedRelease } from '../../plan/failedReleases';
import type { PlanOptions } from '../../../config/planner/planner';
import { allows, NOTHING } from '@prox-ops/operations/runtime/contract/permission';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withoutReadBack } from '../../engine/repairs/readBack';
import { combinePermissions, eachPermission } from '../../plan/permissions';
import { confirmedDeletionsIn } from '../../plan/deletions';
import type { Deletion } from '../../engine/vms/doomed';
import type { UsersLoss } from '../../engine/state/usersResources';
import { usersLossLines } from '../../show/usersResources';
import { isProvider } from '../../engine/pulumi/changes';
import { splitUrn } from '../../run/urn';
import { Blocked } from '../../run/exit';
import { StackView } from '../../engine/view';

export interface NodeUpdateOptions extends Consents {
  stack: Stack;
  log: RunLog;
  runId: string;
  holder: string;
  /** Aborted by Ctrl-C: the current node is finished or restored, and no other one is started. */
  signal: AbortSignal;
  /** What the confirmed plan allows. Undefined: nothing is confirmed yet, so no node may be touched. */
  permissions?: Permissions;
  /** Names of the nodes that still lack the VM which was gone when the plan was made. The steps do not wait for them. */
  goneNodes?: string[] | undefined;
  policyPacks?: string[];
  /** Digest of the program and the stack's files when the plan was made (see `planDigest`). */
  planDigest?: string;
  /** The same without the stack's files. */
  programDigest?: string;
  /** Called before each engine update. */
  beforeUpdate?: () => Promise<void>;
  /** Names of the workers that are out of service at the same time. Undefined: one node at a time. */
  batch?: readonly string[];
  /** Names of the nodes whose new VMs can be linked clones. */
  linkable?: readonly string[];
  /** Names of the nodes whose next system disks can be copied before the drain, and of those for which that was done. */
  copyable?: readonly string[];
  copied?: readonly string[];
  /** Seconds that a changed node is watched once it is healthy. */
  watch?: number;
  /** The node that the run changes next. Its test pods are started during this change. */
  nextNode?: string | undefined;
  /**
   * Collects the nodes that were recorded without the engine, by name. Undefined: no update follows for them.
   * `isComplete`: the machine and the state have the very configuration that an update would send.
   */
  awaitingUpdate?: Map<string, { node: PlannedNode; inRun: NodeInRun; isComplete: boolean }>;
  /** URNs that the run's preview deletes. Undefined: it has made no preview. */
  deleted?: readonly string[];
  /** Those that it creates. */
  created?: readonly string[];
}

/** @returns why the run must stop, as a clause that can follow "because". */
export type NodeQuestion = (node: PlannedNode, position: { index: number; of: number }) => Promise<string | undefined>;

export interface RollOptions extends NodeUpdateOptions, PlanOptions, EarlyOptions {
  /** A preview that was just made, the `updateDigest` of what it has read, and the nodes that it was asked to replace. */
  previewed?: { plan: RollPlan; digest: string; replace?: string[] | undefined } | undefined;
  /** Flux Kustomizations to suspend, instead of those in the stack file. */
  suspendFlux?: string[];
  /** Replace up to this many workers at the same time. Default: 1. */
  parallel?: number;
  /** Start nodes only in the maintenance windows of the stack file, and give none a release of `failedReleases`. */
  unattended?: boolean;
  failedReleases?: FailedRelease[];
  /** After it has finished a node that blocked the others, it plans again instead of stopping. Default: `unattended`. */
  plansAgain?: boolean | undefined;
  /** The rest of the rollout is blocked. This run only brings its nodes back, and does nothing that they do not need. */
  onlyRestores?: true;
  /** Seconds. Start a node only if it should be finished by then. */
  timeLimit?: number;
  /** Asked before each batch. With a reason, the run begins no further node. */
  whyPaused?: () => Promise<string | undefined>;
  /** Awaited before each change of a node, unless a node is out of service. With a reason, the run stops there. */
  whyNotNode?: NodeQuestion | undefined;
  /** The same after each change. */
  whyStopAfterNode?: NodeQuestion | undefined;
  /** Called when the state has everything that the stack file describes. */
  afterLastUpdate?: (options: NodeUpdateOptions) => Promise<void>;
  /** Asks the user to confirm the plan. Nothing is changed when it returns false. */
  confirm: (plan: RollPlan, report?: PreflightReport) => Promise<boolean>;
}

/** The report of a plan that has had no preflight. */
export const EMPTY_REPORT: PreflightReport = { blockers: [], warnings: [], replicas: {}, storage: {}, expected: {} };

/** The context that all updates of a run share. */
export function contextOf({
  runId,
  batch,
  goneNodes,
}: Pick<NodeUpdateOptions, 'runId' | 'batch' | 'goneNodes'>): RunContext {
  return { runId, ...(batch && { batch }), ...(goneNodes && { goneNodes }) };
}

/** Call once a plan is confirmed. It logs the user's resources that will be lost, because `--yes` shows no plan. */
export function consentsTo(log: RunLog, deletions: Deletion[] = [], losses: UsersLoss[] = []): Consents {
  for (const line of usersLossLines(losses)) log.notice('program', line);
  return { confirmedDeletions: confirmedDeletionsIn(deletions), confirmedLosses: losses };
}

/** The options of a run that may also do this. */
export function withPermissions<T extends NodeUpdateOptions>(options: T, permissions: Permissions): T {
  return { ...options, permissions: combinePermissions(options.permissions, permissions) };
}

/** For what must finish once it has begun: Ctrl-C does not interrupt it. */
export function unstoppable(options: NodeUpdateOptions): NodeUpdateOptions {
  return { ...options, signal: new AbortController().signal };
}

/**
 * Leaves out our own pack, which takes a fifth of an update's time to load, when it has checked these nodes in a preview of
 * this run. It runs again when that preview had unknown values, or when the program or the stack's files have changed
 * since.
 */
export function policyPacksFor(options: NodeUpdateOptions, nodes: PlannedNode[]): string[] {
  const { stack, planDigest, policyPacks = [] } = options;
  const again = nodes.some(({ known }) => !known) || planDigest !== planPorts(stack).planDigest(stack);
  return again ? policyPacks : policyPacks.filter((pack) => pack !== OWN_PACK);
}

interface RollUpdate extends Omit<UpdateOptions, 'signal'> {
  message: string;
  /** Undefined: Ctrl-C does not interrupt this update. */
  signal: AbortSignal | undefined;
  /** The nodes whose planned deletion of a VM is this update's work. No other update of the run can repeat it. */
  deletes?: readonly string[];
  /** The node is between two changes, which our own policies would refuse. They have checked the plan. */
  isBetweenChanges?: boolean | undefined;
}

/** Runs one engine update with the run's id, policies and log. All updates of single nodes and templates start here. */
export async function applyUpdate(options: NodeUpdateOptions, rollUpdate: RollUpdate): Promise<void> {
  const { stack, log, confirmedDeletions, confirmedLosses } = options;
  const { signal, policyPacks = options.policyPacks, isBetweenChanges, deletes = [], ...rest } = rollUpdate;
  const permissions = eachPermission(options.permissions, (own, node) =>
    own.upTo === 'delete' && !deletes.includes(node) ? { ...own, upTo: 'stop' } : own,
  );
  const view = new StackView(stack);
  const state = await view.state();
  const targets = rest.targets && (await acceptedTargets(options, state, rest));
  if (!targets) await refuseUnplannedRemoval(stack, state, permissions);
  const given = {
    ...rest,
    permissions,
    confirmedDeletions,
    confirmedLosses,
    ...(targets && { targets, unjudged: notChangedBy(targets, options, state) }),
    ...(signal && { signal }),
    ...(options.beforeUpdate && { beforeUpdate: options.beforeUpdate }),
    run: { ...contextOf(options), ...(targets && { controlPlanes: state.members() }), ...rollUpdate.run },
    ...(policyPacks && { policyPacks: policyPacks.filter((pack) => !isBetweenChanges || pack !== OWN_PACK) }),
  };
  const withHookProgress: UpdateOptions['onEvent'] = (event) => {
    const progress = hookProgressIn(event);
    if (progress !== undefined) log.progress(progress);
    rest.onEvent?.(event);
  };
  await withoutReadBack(view, { report: log.reconciled, onEvent: withHookProgress }, (onEvent) =>
    update(stack, { ...given, onEvent }, log.reconciled),
  );
  if (!targets) await recordInstalledAddOns(view, log.reconciled);
}

/**
 * The resources that an update with these targets leaves as they are. The engine always updates providers. It reports a
 * violation of the whole stack for the stack's own resource, which the plan's preview has judged with all nodes.
 */
function notChangedBy(targets: string[], { created = [] }: NodeUpdateOptions, state: StackState): string[] {
  const all = new Set([...state.wholeStack().map(({ urn }) => urn), ...created]);
  return [...all.difference(new Set(targets))].filter((urn) => !isProvider(splitUrn(urn)));
}

/** Another run may have added a node since the plan. Until that node has joined, it has no step that could refuse. */
async function refuseUnplannedRemoval(stack: Stack, state: StackState, permissions: Permissions): Promise<void> {
  const added = removedNodes(await stackConfig(stack), state).find(
    ({ name }) => state.hasVm(name) && !allows(permissions[name] ?? NOTHING, 'delete'),
  );
  if (!added) return;
  throw new Blocked(
    `The run stopped before its last update, which would delete ${added.name}. The stack file of this run lacks that ` +
      `node, but its plan did not remove it.\nTo see what differs now: ${proxOps('plan')}`,
  );
}

/** Makes sure that the engine accepts an update of these resources. @returns its targets. */
async function acceptedTargets(
  { stack, log, deleted }: NodeUpdateOptions,
  state: StackState,
  { targets = [], run: { onlyNodes } = {} }: UpdateOptions,
): Promise<string[]> {
  const config = await stackConfig(stack);
  // Another run may have added a node since the preview.
  const removed = removedNodes(config, state).flatMap(({ name }) => state.ofNode(name).map(({ urn }) => urn));
  const { loosened, ...accepted } = targetedUpdate(state.wholeStack(), {
    targets,
    deleted: [...(deleted ?? []), ...removed],
    mayLackOthers: deleted === undefined || narrowsTo(planCluster(config), onlyNodes),
  });
  if (loosened.size > 0) await loosenDependencies(stack, loosened, { report: log.reconciled });
  return accepted.targets;
}

/** What a hook of the program reports while it waits, such as for the image factory. */
export function hookProgressIn({ diagnosticEvent }: EngineEvent): string | undefined {
  const message = withoutColourCodes(diagnosticEvent?.message ?? '');
  return message.startsWith(HOOK_PROGRESS) ? message.slice(HOOK_PROGRESS.length) : undefined;
}
