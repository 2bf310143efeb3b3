import type { RunContext } from '@prox-ops/operations/runtime/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { update, type UpdateOptions } from '../../engine/engine';
import { OWN_PACK } from '../../engine/policyPacks';
import type { RollPlan } from '../../plan/plan';
import type { RunLog } from '../../run/runLog';
import type { FailedRelease } from './failedReleases';
import type { PlanOptions } from '../../../config/planner/planner';

export interface ChangeOptions {
  stack: Stack;
  log: RunLog;
  runId: string;
  holder: string;
  /** Aborted by Ctrl-C: the current node is finished or restored, and no other one is started. */
  signal: AbortSignal;
  policyPacks?: string[];
  /** Digest of the program and the stack's files when the plan was made (see `planDigest`). */
  planDigest?: string;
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
  /** An update of the whole stack follows at once, and records the node's new machine configuration. */
  isRecordedNext?: boolean;
}

export interface RollOptions extends ChangeOptions, PlanOptions {
  /** The command that the user ran. Default: roll. */
  command?: string;
  /** Replace these nodes even if they are up to date. */
  replace?: string[];
  /** Flux Kustomizations to suspend, instead of those in the stack file. */
  suspendFlux?: string[];
  /** Replace up to this many workers at the same time. Default: 1. */
  parallel?: number;
  /** Start nodes only in the maintenance windows of the stack file, and give none a release of `failedReleases`. */
  unattended?: boolean;
  failedReleases?: FailedRelease[];
  /** Seconds. Start a node only if it should be finished by then. */
  timeLimit?: number;
  /** Asked before each batch. With a reason, the run begins no further node. */
  whyPaused?: () => Promise<string | undefined>;
  /** Called when the state has everything that the stack file describes. */
  afterLastUpdate?: (options: ChangeOptions) => Promise<void>;
  /** Asks the user to confirm the plan. Nothing is changed when it returns false. */
  confirm: (plan: RollPlan) => Promise<boolean>;
}

/** The context that all updates of a run share. */
export function contextOf({ runId, batch }: Pick<ChangeOptions, 'runId' | 'batch'>): RunContext {
  return { runId, ...(batch && { batch }) };
}

/** For what must finish once it has begun: Ctrl-C does not interrupt it. */
export function unstoppable(options: ChangeOptions): ChangeOptions {
  return { ...options, signal: new AbortController().signal };
}

interface RollUpdate extends Omit<UpdateOptions, 'signal'> {
  message: string;
  /** Undefined: Ctrl-C does not interrupt this update. */
  signal: AbortSignal | undefined;
  /** The node is between two changes, which our own policies would refuse. They have checked the plan. */
  isBetweenChanges?: boolean | undefined;
}

/** Runs one engine update with the run's id, policies and log. */
export async function applyUpdate(options: ChangeOptions, rollUpdate: RollUpdate): Promise<void> {
  const { stack, log } = options;
  const { signal, policyPacks = options.policyPacks, isBetweenChanges, ...rest } = rollUpdate;
  await update(
    stack,
    {
      ...rest,
      ...(signal && { signal }),
      ...(options.beforeUpdate && { beforeUpdate: options.beforeUpdate }),
      run: { ...contextOf(options), ...rollUpdate.run },
      ...(policyPacks && { policyPacks: policyPacks.filter((pack) => !isBetweenChanges || pack !== OWN_PACK) }),
    },
    log.reconciled,
  );
}
