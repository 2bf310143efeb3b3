import { abortNode, onlyForwards } from './abort';
import { UpdateError } from '../engine/engine';
import { readState } from '../engine/state';
import { isLeaseHeldByAnotherRun } from './lease';
import { logNode, PhaseTracker, type NodeResult } from './phaseTracker';
import { isReversible, type Phase } from '../run/phases';
import { replacedVms, type PlannedNode } from '../plan/plan';
import { reconcile } from './reconcile';
import { applyUpdate, type ReplacementOptions } from './update';
import { policyPacksFor } from './policyChecks';
import type { Outcome } from '../run/runLog';
import { messageOf } from '../run/exit';

/** The outcome of an update that succeeded; `replaced` for all other actions. */
const SUCCESS: Partial<Record<PlannedNode['action'], Outcome>> = {
  'roll back': 'rolled back',
  finish: 'finished',
  add: 'added',
  remove: 'removed',
};

/**
 * Replaces one node: an engine update of only this node. When it fails or is interrupted before the VM is deleted, the
 * node is returned to service. After that there is no way back: an interrupted replacement is finished, a failed one
 * stays as it is.
 */
export class NodeReplacement {
  /** The phase that failed, and its message. Set once the replacement has ended. */
  failure: { phase: Phase | undefined; message: string } | undefined;

  private readonly tracker: PhaseTracker;
  private deletedByHand = false;

  constructor(
    private readonly options: ReplacementOptions,
    private readonly node: PlannedNode,
  ) {
    this.tracker = new PhaseTracker(node.name, options.log);
  }

  async run(index: number, of: number): Promise<Outcome> {
    return logNode(this.options.log, this.node, [index, of], () => this.replace());
  }

  private async replace(): Promise<NodeResult> {
    try {
      await this.update(this.options.signal);
      return { outcome: this.success };
    } catch (error) {
      if (!(error instanceof UpdateError)) throw error;
      return this.options.signal.aborted ? await this.afterInterrupt() : await this.afterFailure(error);
    }
  }

  private get success(): Outcome {
    return SUCCESS[this.node.action] ?? 'replaced';
  }

  /** Whether the VM that the node had before was deleted. */
  get vmIsGone(): boolean {
    return this.deletedByHand || this.tracker.done.includes('delete VM') || this.node.action === 'finish';
  }

  private update(signal: AbortSignal | undefined): Promise<void> {
    const { name, urns, forced } = this.node;
    return applyUpdate(this.options, {
      targets: urns,
      // Not a second time after an interrupt.
      ...(forced !== undefined && !this.vmIsGone && { replace: [forced] }),
      run: { onlyNodes: [name], replacedVms: replacedVms([this.node]) },
      onEvent: (event) => {
        this.tracker.add(event);
      },
      message: `prox-ops roll: ${name}`,
      signal,
      policyPacks: policyPacksFor(this.options, [this.node]),
    });
  }

  /** Ctrl-C never leaves a node half replaced: it is restored, or finished when its VM was deleted already. */
  private async afterInterrupt(): Promise<NodeResult> {
    if (this.tracker.untouched) return { outcome: 'refused', message: 'stopped before its first step' };
    const reason = (await this.hasOldVm())
      ? await onlyForwards(this.options.stack, this.node.name)
      : 'the VM was deleted already';
    if (reason === undefined) return { outcome: await this.restore(), message: 'stopped by Ctrl-C' };
    this.options.log.progress(`stopped by Ctrl-C: ${reason}, so this node is finished first`, this.node.name);
    return this.finish();
  }

  private async finish(): Promise<NodeResult> {
    try {
      await this.update(undefined);
      return { outcome: this.success };
    } catch (error) {
      if (!(error instanceof UpdateError)) throw error;
      return { outcome: 'unfinished', message: error.message };
    }
  }

  /** The provider cannot delete a VM that no longer exists. @returns whether that is now recorded in the state. */
  private async recordDeletedVm(): Promise<boolean> {
    const { stack, log } = this.options;
    await reconcile({ stack, log });
    this.deletedByHand = !(await readState(stack)).hasVm(this.node.name);
    return this.deletedByHand;
  }

  private async afterFailure({ message }: UpdateError): Promise<NodeResult> {
    const { tracker } = this;
    this.failure = { phase: tracker.failed, message };
    if (tracker.untouched) return { outcome: 'refused', message };
    // The first step takes the lease. When it fails, it has released the lease again, and there is nothing to restore.
    if (tracker.failed === 'preflight' && tracker.done.length === 0)
      return { outcome: (await isLeaseHeldByAnotherRun(this.options)) ? 'locked' : 'refused', message };
    if (tracker.failed === 'delete VM' && (await this.recordDeletedVm())) return this.finish();
    const canRestore = tracker.failed !== undefined && isReversible(tracker.failed) && (await this.hasOldVm());
    return { outcome: canRestore ? await this.restore() : 'unfinished', message };
  }

  /** False also when an earlier run has deleted the VM: a restore would create another one. */
  private async hasOldVm(): Promise<boolean> {
    return !this.vmIsGone && (await readState(this.options.stack)).hasVm(this.node.name);
  }

  private async restore(): Promise<Outcome> {
    this.options.log.progress('abort: returning the node to service', this.node.name);
    try {
      await abortNode(this.options, this.node.name);
      return 'restored';
    } catch (error) {
      this.options.log.progress(`abort failed: ${messageOf(error)}`, this.node.name);
      return 'unfinished';
    }
  }
}
