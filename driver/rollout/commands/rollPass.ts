import { isDeepStrictEqual } from 'node:util';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { reconcile } from '../../engine/repairs/reconcile';
import { refuseStaleState } from '../../engine/repairs/staleState';
import { planRoll, type Preview } from '../../plan/rollPlan';
import { removedNodes } from '../../plan/renamedNodes';
import { Blocked, CommandError } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { updateDigest } from '../common/lastUpdate';
import { leaseIn } from '../common/lease';
import { previewForNodes } from '../common/ownViolations';
import type { Request } from '../common/request';
import { basisOf, readDigests } from '../common/run';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { addOwnershipTags } from '../../engine/repairs/ownershipTags';
import { previewAsRoll } from './previewAsRoll';
import { StackView } from '../../engine/view';
import { namesInProgress } from '../common/namesInProgress';
import { type Attempt, onlyRestores, type Pass } from './attempt';

/** Cleans up after a killed run, then reads the preview, the state and the cluster. */
export async function readPass(attempt: Attempt): Promise<Pass> {
  const { session, request, caller, known } = attempt;
  const { stack, runId, policyPacks } = session;
  const view = new StackView(stack);
  const ofNodes = await repairState(attempt, view);
  const digests = readDigests(stack);
  const isKnown = known && known.digest === (await updateDigest({ ...session, ...digests }));
  const preview = async (forced: string[], acceptUsedIds: boolean): Promise<Preview> => {
    if (isKnown && isDeepStrictEqual(forced, known.replace)) return known.previewed;
    if (!onlyRestores(attempt)) return planRoll(view, { runId, preview: { acceptUsedIds } }, policyPacks, forced);
    return previewForNodes(request.nodes ?? [], policyPacks, (packs) =>
      planRoll(view, { runId, preview: { acceptUsedIds: true } }, packs, forced),
    );
  };
  const { onEarlyBlockers } = caller;
  const { previewed, cluster, requested } = await previewAsRoll(view, request, { runId, onEarlyBlockers, preview });
  const inProgress = namesInProgress(leaseIn(cluster), cluster.state.halfReplacedNodes());
  const templates = cluster.interruptedVms.filter(({ vm }) => vm.kind === 'template');
  return {
    attempt: { ...attempt, request: { ...request, replace: [...request.replace, ...requested] } },
    context: cluster,
    inProgress,
    interruptedVms: [...ofNodes, ...(inProgress.length === 0 ? templates : [])],
    previewed,
    digests,
    // The preview of a run that only restores may have had no policies.
    basis: basisOf(digests, previewed.changes, onlyRestores(attempt) ? 'unchecked' : 'checked'),
  };
}

/** @returns the VMs of nodes whose creation was interrupted. Their removal needs a confirmation. */
async function repairState({ session }: Attempt, view: StackView<Stack>): Promise<InterruptedCreation[]> {
  const { stack, log, signal } = session;
  const interrupted = await reconcile({ ...session, keepInterruptedVms: true, neededTemplates: [] }).catch(
    async (error: unknown) => {
      if (error instanceof Blocked) await cleanUpAfterCrash(session, await stackConfig(stack));
      throw error;
    },
  );
  if (interrupted.length > 0) return interrupted;
  await refuseStaleState(view);
  await addOwnershipTags(view, { report: log.reconciled, signal, noteChange: () => log.noteChange() });
  return [];
}

/** Without this check, a misspelt node name would end as "nothing to do". */
export async function refuseWrongNodes(
  view: StackView,
  { nodes = [], replace }: Pick<Request, 'nodes' | 'replace'>,
): Promise<void> {
  const config = await view.config();
  const known = planCluster(config).nodes.map((node) => node.name);
  const others = nodes.filter((name) => !known.includes(name));
  const flag = replace.length > 0 ? '--replace' : '--nodes';
  // The removal of a node is a change, too, and the stack file no longer has its name.
  const removed = others.length > 0 && flag === '--nodes' ? removedNodes(config, await view.state()) : [];
  const unknown = others.filter((name) => !removed.some((node) => node.name === name));
  if (unknown.length > 0)
    throw new CommandError(`${flag}: expected nodes of the stack (${known.join(', ')}), found ${unknown.join(', ')}.`);
  const metal = replace.find((name) => config.nodes[name]?.metal);
  if (metal === undefined) return;
  throw new Blocked(
    `${metal} cannot be replaced, because it has no VM. To install it again, remove it from the stack file ` +
      `and run ${proxOps('roll')}\nThen reset the machine and add it again.`,
  );
}
