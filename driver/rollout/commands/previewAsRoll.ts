import { blocks } from '@prox-ops/operations/diagnosis/gates';
import type { Stack } from '@pulumi/pulumi/automation';
import { heldNodes } from '../../../config/releases/held';
import { findEarlyBlockers } from '../../plan/earlyBlockers';
import { preflightRequest } from '../../plan/preflightRequest';
import { readPlan } from '../../plan/readPlan';
import { stillRequested, unfinishedOfBatch } from '../methods/nodesInProgress';
import { planRoll, type Plan, type Preview } from '../../plan/rollPlan';
import { readRolloutContext, type RolloutContext } from '../../plan/rolloutContext';
import { leaseIn, tryReadLease } from '../common/lease';
import type { StackView } from '../../engine/view';
import { namesInProgress } from '../common/namesInProgress';
import type { EarlyBlockersListener, Request } from '../common/request';

/** @param acceptUsedIds the run first removes the VMs whose creation was interrupted. */
type Previewer = (replace: string[], acceptUsedIds: boolean) => Promise<Preview>;

/** `plan` has no id, and previews without policies. */
interface Reader {
  runId?: string;
  preview?: Previewer;
  onEarlyBlockers?: EarlyBlockersListener | undefined;
}

/**
 * The preview that `roll` acts on, and the cluster. They are usually read at the same time. After an interrupted run, the
 * cluster comes first, because it shows what the preview must contain: a node that is down must not wait for a second one.
 * @returns also the nodes that get a new VM because of that run.
 */
export async function previewAsRoll(
  view: StackView<Stack>,
  request: Request,
  reader: Reader,
): Promise<{ previewed: Preview; cluster: RolloutContext; requested: string[] }> {
  const { replace } = request;
  const {
    runId,
    onEarlyBlockers,
    preview = (forced, acceptUsedIds) => planRoll(view, { preview: { acceptUsedIds } }, [], forced),
  } = reader;
  const early = wasInterrupted(view).then((isSo) => (isSo ? undefined : preview(replace, false)));
  const reading = readRolloutContext(view);
  await Promise.allSettled([
    early,
    reading,
    onEarlyBlockers && showEarlyBlockers(view.stack, reading, early, request, onEarlyBlockers),
  ]);
  const cluster = await reading.catch(async (error: unknown) => {
    // The error of a preview names a mistake in the stack file better.
    await early;
    throw error;
  });
  const requested = stillRequested({ stack: view.stack, runId }, cluster).filter((name) => !replace.includes(name));
  const acceptUsedIds = cluster.interruptedVms.length > 0;
  const usable = requested.length === 0 && !acceptUsedIds ? await early : undefined;
  return { previewed: usable ?? (await preview([...replace, ...requested], acceptUsedIds)), cluster, requested };
}

/** A preview takes many seconds, in which the user can already read what to fix. */
async function showEarlyBlockers(
  stack: Stack,
  reading: Promise<RolloutContext>,
  previewing: Promise<unknown>,
  request: Request,
  show: EarlyBlockersListener,
): Promise<void> {
  const finding = reading.then((cluster) => findEarlyBlockers(stack, cluster, request));
  const blockers = await Promise.race([previewing.then(() => []), finding]);
  if (blockers.length > 0) show(blockers);
}

async function wasInterrupted(view: StackView<Stack>): Promise<boolean> {
  const state = await view.state();
  if (state.halfReplacedNodes().length + state.pendingOperations().length > 0) return true;
  return state.isBuilt() && ((await tryReadLease(view.stack))?.inProgress.length ?? 0) > 0;
}

/** What `roll` makes of that preview. `plan` and `check --roll` show the same. */
export async function planAsRoll(
  stack: Stack,
  previewed: Preview,
  cluster: RolloutContext,
  request: Request,
): Promise<Plan> {
  const plan = await readPlan(stack, previewed, cluster, { ...request, unfinished: unfinishedOfBatch(cluster) });
  return { ...plan, held: heldNodes(cluster.config), downNodes: downForLastUpdate(plan, cluster) };
}

/** The preflight lets a node get its new VM although another one is down, and cannot take its part of the last update. */
function downForLastUpdate(plan: Plan, context: RolloutContext): string[] {
  const inProgress = namesInProgress(leaseIn(context), context.state.halfReplacedNodes());
  const { updates = [] } = preflightRequest(plan, context.config);
  const changes = updates.filter(({ name }) => !inProgress.includes(name));
  const causes = (context.causes ?? []).filter((cause) => blocks(cause, { command: 'roll', changes }));
  return [...new Set(causes.flatMap(({ node }) => node ?? []))];
}
