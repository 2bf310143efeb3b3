import { type RunContext, mergedContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import { narrowsTo } from '../../../config/run/narrowing';
import { type Consents, type Permissions, update, type UpdateOptions } from '../../engine/pulumi/engine';
import { progressOf } from '../../engine/pulumi/progress';
import { recordInstalledAddOns } from '../../engine/repairs/installedAddOns';
import { loosenDependencies } from '../../engine/repairs/repairs';
import type { StackState } from '../../engine/state/state';
import { targetedUpdate } from '../../engine/pulumi/targets';
import { removedNodes } from '../../plan/renamedNodes';
import { stackConfig } from '../../stack/stackFile';
import { OWN_PACK } from '../../engine/policyPacks/policyPacks';
import { planPorts } from '../../plan/ports';
import type { PlannedNode } from '../../plan/rollPlan';
import type { RunLog } from '../../run/runLog';
import { allows, NOTHING } from '@prox-ops/operations/runtime/contract/permission';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withoutReadBack } from '../../engine/repairs/readBack';
import { eachPermission } from '../../plan/permissions';
import { confirmedDeletionsIn } from '../../plan/deletions';
import type { Deletion } from '../../engine/vms/doomed';
import type { UsersLoss } from '../../engine/state/usersResources';
import { usersLossLines } from '../../show/usersResources';
import { isProvider } from '../../engine/pulumi/changes';
import { splitUrn } from '../../run/urn';
import { Blocked } from '../../run/exit';
import { StackView } from '../../engine/view';
import type { Run } from './run';

/** The context that all updates of a run share. */
export function contextOf({ runId, batch: { together }, progress: { goneNodes } }: Run): RunContext {
  return {
    runId,
    ...(together.length > 0 && { update: { batch: together } }),
    ...(goneNodes.length > 0 && { found: { goneNodes } }),
  };
}

/** Call once a plan is confirmed. It logs the user's resources that will be lost, because `--yes` shows no plan. */
export function consentsTo(log: RunLog, deletions: Deletion[] = [], losses: UsersLoss[] = []): Consents {
  for (const line of usersLossLines(losses)) log.notice('program', line);
  return { confirmedDeletions: confirmedDeletionsIn(deletions), confirmedLosses: losses };
}

/**
 * Leaves out our own pack, which takes a fifth of an update's time to load, when it has checked these nodes in a preview of
 * this run. It runs again when that preview had unknown values, or when the program or the stack's files have changed
 * since.
 */
export function policyPacksFor({ stack, basis, policyPacks }: Run, nodes: PlannedNode[]): string[] {
  const isChecked = basis.of === 'preview' && basis.isChecked && nodes.every(({ known }) => known);
  const again = !isChecked || basis.planDigest !== planPorts(stack).planDigest(stack);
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
export async function applyUpdate(run: Run, rollUpdate: RollUpdate): Promise<void> {
  const { stack, log, consents, beforeUpdate } = run;
  const { signal, policyPacks = run.policyPacks, isBetweenChanges, deletes = [], ...rest } = rollUpdate;
  const permissions = eachPermission(run.permissions, (own, node) =>
    own.upTo === 'delete' && !deletes.includes(node) ? { ...own, upTo: 'stop' } : own,
  );
  const view = new StackView(stack);
  const state = await view.state();
  const targets = rest.targets && (await acceptedTargets(run, state, rest));
  if (!targets) await refuseUnplannedRemoval(stack, state, permissions);
  const given = {
    ...rest,
    permissions,
    ...consents,
    beforeUpdate,
    ...(targets && { targets, unjudged: notChangedBy(targets, run, state) }),
    ...(signal && { signal }),
    run: mergedContext(
      contextOf(run),
      targets ? { found: { controlPlanes: state.members() } } : {},
      rollUpdate.run ?? {},
    ),
    policyPacks: policyPacks.filter((pack) => !isBetweenChanges || pack !== OWN_PACK),
  };
  const withHookProgress: UpdateOptions['onEvent'] = (event) => {
    // The progress of a node is logged with its phases.
    for (const progress of progressOf(event)) if (progress.node === undefined) log.report(progress);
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
function notChangedBy(targets: string[], { basis }: Run, state: StackState): string[] {
  const created = basis.of === 'preview' ? basis.created : [];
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
  { stack, log, basis }: Run,
  state: StackState,
  { targets = [], run: { scope } = {} }: UpdateOptions,
): Promise<string[]> {
  const config = await stackConfig(stack);
  // Another run may have added a node since the preview.
  const removed = removedNodes(config, state).flatMap(({ name }) => state.ofNode(name).map(({ urn }) => urn));
  const { loosened, ...accepted } = targetedUpdate(state.wholeStack(), {
    targets,
    deleted: [...(basis.of === 'preview' ? basis.deleted : []), ...removed],
    mayLackOthers: basis.of !== 'preview' || narrowsTo(planCluster(config), scope?.onlyNodes),
  });
  if (loosened.size > 0) await loosenDependencies(stack, loosened, { report: log.reconciled });
  return accepted.targets;
}
