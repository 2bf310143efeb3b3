import { isDeepStrictEqual } from 'node:util';
import { planCluster } from '../../../config/plan';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { reconcile } from '../../engine/repairs/reconcile';
import { refuseStaleState } from '../../engine/repairs/staleState';
import { planRoll, type RollPlan } from '../../plan/rollPlan';
import { planPorts } from '../../plan/ports';
import { removedNodes } from '../../plan/renamedNodes';
import type { RolloutContext } from '../../plan/rolloutContext';
import { Blocked, CommandError } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { updateDigest } from '../common/lastUpdate';
import { leaseIn } from '../common/lease';
import type { Result } from '../common/outcome';
import { previewForNodes } from '../common/ownViolations';
import { withPreview } from '../common/prepare';
import { contextOf, type RollOptions } from '../common/update';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { addOwnershipTags } from '../../engine/repairs/ownershipTags';
import { previewAsRoll } from './previewAsRoll';
import { StackView } from '../../engine/view';
import { namesInProgress } from '../common/namesInProgress';

export interface Request extends RollOptions {
  /** The time limit counts from there, also if the run plans again. */
  began: number;
  /** Only for a plan that finishes some nodes on behalf of a wider one. It turns its result into what follows. */
  afterPart?: (result: Result) => Next;
}

/** The result of the run, or the request for a new plan. A change of the cluster outdates the plan before it. */
export type Next = Result | Request;

/** What `roll` has read for one plan. */
export interface Pass {
  options: Request;
  context: RolloutContext;
  /** The nodes that earlier runs have left out of service. */
  inProgress: string[];
  /** They are removed before the rollout. While a node is out of service, templates are removed only when they are due. */
  interruptedVms: InterruptedCreation[];
  digest: string;
  previewed: RollPlan;
}

/** Cleans up after a killed run, then reads the plan, the state and the cluster. */
export async function readPass(options: Request): Promise<Pass> {
  const { stack, replace = [] } = options;
  const view = new StackView(stack);
  await refuseWrongNodes(view, options);
  const ofNodes = await reconcile({ ...options, keepInterruptedVms: true, neededTemplates: [] }).catch(
    async (error: unknown) => {
      if (error instanceof Blocked) await cleanUpAfterCrash(options, await stackConfig(stack));
      throw error;
    },
  );
  if (ofNodes.length === 0) {
    await refuseStaleState(view);
    const noteChange = (): void => options.log.noteChange();
    await addOwnershipTags(view, { report: options.log.reconciled, signal: options.signal, noteChange });
  }
  const digest = planPorts(stack).planDigest(stack);
  const run = { ...options, programDigest: planPorts(stack).programDigest(stack) };
  const { previewed: known, policyPacks = [] } = options;
  const isKnown = known && known.digest === (await updateDigest({ stack, planDigest: digest, policyPacks }));
  const preview = (forced: string[], acceptUsedIds: boolean): Promise<RollPlan> =>
    options.onlyRestores
      ? previewForNodes(options.nodes ?? [], policyPacks, (packs) =>
          planRoll(view, { ...contextOf(options), acceptUsedIds: true }, packs, forced),
        )
      : planRoll(view, { ...contextOf(options), acceptUsedIds }, policyPacks, forced);
  const {
    previewed,
    cluster: context,
    requested,
  } = await previewAsRoll(view, options, async (forced, acceptUsedIds) =>
    isKnown && isDeepStrictEqual(forced, known.replace ?? []) ? known.plan : preview(forced, acceptUsedIds),
  );
  if (requested.length > 0) run.replace = [...replace, ...requested];
  const inProgress = namesInProgress(leaseIn(context), context.state.halfReplacedNodes());
  const templates = context.interruptedVms.filter(({ vm }) => vm.kind === 'template');
  const interruptedVms = [...ofNodes, ...(inProgress.length === 0 ? templates : [])];
  return { options: withPreview(run, previewed), context, inProgress, interruptedVms, digest, previewed };
}

/** Without this check, a misspelt node name would end as "nothing to do". */
export async function refuseWrongNodes(
  view: StackView,
  { nodes = [], replace }: Pick<RollOptions, 'nodes' | 'replace'>,
): Promise<void> {
  const config = await view.config();
  const known = planCluster(config).nodes.map((node) => node.name);
  const others = nodes.filter((name) => !known.includes(name));
  // The removal of a node is a change, too, and the stack file no longer has its name.
  const removed = others.length > 0 && !replace ? removedNodes(config, await view.state()) : [];
  const unknown = others.filter((name) => !removed.some((node) => node.name === name));
  if (unknown.length > 0)
    throw new CommandError(
      `${replace ? '--replace' : '--nodes'}: expected nodes of the stack (${known.join(', ')}), found ${unknown.join(', ')}.`,
    );
  const metal = replace?.find((name) => config.nodes[name]?.metal);
  if (metal === undefined) return;
  throw new Blocked(
    `${metal} cannot be replaced, because it has no VM. To install it again, remove it from the stack file ` +
      `and run ${proxOps('roll')}\nThen reset the machine and add it again.`,
  );
}
