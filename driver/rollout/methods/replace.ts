import { discardNewVm } from '@prox-ops/operations/lifecycle/withoutApi';
import { hasPendingInstallation } from '@prox-ops/operations/methods/inPlace/inPlace';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { Method } from '@prox-ops/operations/procedure/changeNodes';
import type { Progress } from '@prox-ops/operations/procedure/recovery';
import { driverSteps, entryOf } from '@prox-ops/operations/runtime/table';
import { undoOf } from '@prox-ops/operations/methods/settings/takeBack';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { readState } from '../../engine/state';
import { replacedVms, type PlannedNode } from '../../plan/plan';
import { Blocked } from '../../run/exit';
import { followsDeletion, phaseOf } from '../../run/phases';
import { filePorts, stackFileOf } from '../../stack/stackFile';
import { abortNode, onlyForwards, refuseRemoved } from '../abort';
import { tryReadLease } from '../lease';
import { PhaseTracker } from '../phaseTracker';
import { policyPacksFor } from '../policyChecks';
import { stepOptions } from '../procedureRun';
import { reconcile } from '../../engine/repairs/reconcile';
import { repeatSkippedSteps } from '../repeatInterruptedLeave';
import { nodeInputs, runningNode } from '../runningNode';
import { applyUpdate, type ReplacementOptions } from '../update';
import { talosRollback } from '../wayBack';
import { takeBackSettings } from './settings';

/** A node that an earlier run has left out of service, with whatever method. It can only return as it is. */
export class Leftover implements Method {
  protected readonly tracker: PhaseTracker;

  constructor(
    protected readonly options: ReplacementOptions,
    readonly name: string,
  ) {
    this.tracker = new PhaseTracker(name, options.log);
  }

  join(): Promise<void> {
    return Promise.reject(new Blocked('its replacement is not in the plan. Check it with: prox-ops plan'));
  }

  /** The engine recreates the steps that it has deleted. The driver undoes the others. */
  async restore(): Promise<void> {
    const { options, name } = this;
    await refuseRemoved(options.stack, name);
    const progress = (await tryReadLease(options.stack))?.inProgress.find(({ node }) => node === name);
    const undo = progress && undoOf(progress);
    if (undo) return takeBackSettings(options, name, undo);
    if (progress?.installBoot && (await (await this.steps()).withoutLease('upgrade', hasPendingInstallation)))
      return this.reinstall();
    const isHalfReplaced = (await readState(options.stack)).halfReplacedNodes().includes(name);
    if (isHalfReplaced) await abortNode(options, name);
    if (!isHalfReplaced || options.batch) await (await this.steps()).undoDrain();
  }

  async inspect(): Promise<Progress> {
    const { stack } = this.options;
    const state = await readState(stack);
    if (!state.halfReplacedNodes().includes(this.name)) return { machine: 'old' };
    if (!state.hasVm(this.name)) return { machine: 'changed' };
    return { machine: 'old', onlyForwards: await onlyForwards(stack, this.name) };
  }

  /** Installs the release that it runs, over the one that its next boot would start. */
  private async reinstall(): Promise<void> {
    const options = { ...this.options, signal: new AbortController().signal };
    const running = await runningNode(options.stack, this.name);
    options.log.progress(
      'an interrupted upgrade may have installed another Talos: installing its own again',
      this.name,
    );
    const method = talosRollback(options, running, running.inputs.release);
    await method.leave();
    await method.change();
    await method.join();
  }

  protected async steps(): Promise<NodeSteps> {
    const { options, name, tracker } = this;
    return new NodeSteps((await nodeInputs(options.stack, name)).inputs, stepOptions(options, name, tracker));
  }
}

/** Gives a node a new VM; also adds or removes one. `LIFECYCLE` says which steps the engine runs, all in `change`. */
export class Replacement extends Leftover {
  /** The nodes whose VMs are replaced in the same update. */
  private batch: { members: Replacement[]; update?: Promise<void> } = { members: [this] };
  private readonly driverSteps = driverSteps(this.options.batch !== undefined);
  /** The engine has finished with it. */
  private isUpdated = false;
  /** False if this run only continues what an earlier one has begun. */
  private hasBegun = false;

  /** @param withoutApi its VM is that of the only control plane, whose API server has never started. */
  constructor(
    options: ReplacementOptions,
    private readonly node: PlannedNode,
    private readonly withoutApi = false,
  ) {
    super(options, node.name);
  }

  static together(options: ReplacementOptions, nodes: PlannedNode[]): Replacement[] {
    const batch = { members: nodes.map((node) => new Replacement(options, node)) };
    for (const member of batch.members) member.batch = batch;
    return batch.members;
  }

  get hasCreatedVm(): boolean {
    return this.tracker.done.includes('create VM');
  }

  async leave(): Promise<void> {
    const { stack, log } = this.options;
    this.hasBegun = true;
    if (this.withoutApi) await (await this.steps()).withoutLease('roll back', discardNewVm);
    if (this.node.action === 'roll back') await reconcile({ stack, log });
    if (this.driverSteps.length === 0) return this.repeatLeave(this.options.signal);
    const steps = await this.steps();
    // Its disk does not follow it to another host.
    if (!this.node.keepsDataDisk) delete steps.inputs.node.keepsDataDisk;
    await steps.leave(this.driverSteps, { wantsNewVm: this.node.forced !== undefined });
  }

  change(): Promise<void> {
    return (this.batch.update ??= this.update(this.batch.members, this.options.signal));
  }

  override async join(): Promise<void> {
    this.tracker.failed = undefined;
    if (!this.isUpdated) {
      await this.repeatLeave(new AbortController().signal);
      await this.update([this], undefined);
    }
    if (this.driverSteps.length > 0) await (await this.steps()).finish(this.driverSteps);
  }

  override async inspect(): Promise<Progress> {
    const { stack, log } = this.options;
    const { name, tracker, hasBegun } = this;
    const { failed, done } = tracker;
    // If the first step fails, it has released the lease again.
    if (hasBegun && (tracker.untouched || (failed === 'preflight' && done.length === 0)))
      return { machine: 'untouched' };
    // The engine may have been killed, or the VM deleted by hand.
    if (tracker.isUnderWay || failed === 'delete VM') await reconcile({ stack, log });
    const state = await readState(stack);
    if (this.hasNoOldVm() || !state.hasVm(name)) return { machine: 'changed', failed };
    const isDeleting = hasBegun ? tracker.begun.includes('delete VM') : state.isPastLastCheck(name);
    if (isDeleting) return { machine: 'deleting', failed };
    return { machine: 'old', failed, onlyForwards: await onlyForwards(stack, name) };
  }

  private async repeatLeave(signal: AbortSignal): Promise<void> {
    const { options, node, tracker } = this;
    if (replacedVms([node]).length === 0 || this.hasNoOldVm()) return;
    await repeatSkippedSteps(options, node, stepOptions({ ...options, signal }, node.name, tracker));
  }

  private hasNoOldVm(): boolean {
    const { begun, done } = this.tracker;
    return begun.some(followsDeletion) || done.includes('delete VM') || this.node.action === 'finish';
  }

  /** @param signal undefined: Ctrl-C does not interrupt it. */
  private async update(members: Replacement[], signal: AbortSignal | undefined): Promise<void> {
    const { options } = this;
    const nodes = members.map(({ node }) => node);
    const names = nodes.map(({ name }) => name);
    const state = nodes.some(({ forced }) => forced) ? await readState(options.stack) : undefined;
    // Not a second time.
    const forced = members.flatMap((one) =>
      state?.hasVm(one.name) && !one.hasNoOldVm() ? (one.node.forced ?? []) : [],
    );
    try {
      await applyUpdate(options, {
        targets: nodes.flatMap(({ urns }) => urns),
        ...(forced.length > 0 && { replace: forced }),
        run: {
          onlyNodes: names,
          replacedVms: replacedVms(nodes),
          requestedVms: nodes.filter((node) => forced.includes(node.forced ?? '')).map(({ name }) => name),
          linkedClones: names.filter((name) => options.linkable?.includes(name)),
          ...(options.batch && { wholeBatch: true }),
          ...(options.watch && { watch: options.watch }),
        },
        onEvent: (event) => {
          const urn = (event.resourcePreEvent ?? event.resOutputsEvent ?? event.resOpFailedEvent)?.metadata.urn;
          // An event without a resource is a line that a step printed. It names its node, so any tracker will do.
          const isAnyone = urn === undefined || members.length === 1;
          members.find(({ node }) => isAnyone || node.urns.includes(urn))?.observe(event);
        },
        message: `prox-ops roll: ${names.join(', ')}`,
        signal,
        policyPacks: policyPacksFor(options, nodes),
      });
      for (const member of members) member.isUpdated = true;
    } finally {
      // An adopted node's entry in the stack file describes its old VM.
      for (const { name } of members.filter((one) => one.hasNoOldVm()))
        await filePorts(options.stack).forgetAdopted(stackFileOf(options.stack), name);
    }
  }

  private observe(event: EngineEvent): void {
    const change = phaseOf(event);
    const ofDriver = this.driverSteps.map(entryOf).flatMap(({ leaving, joining }): string[] => [leaving, joining]);
    if (!change || change.state === 'failed' || !ofDriver.includes(change.phase)) this.tracker.add(event);
    else if (change.phase === 'health' && change.state === 'finished') this.isUpdated = true;
  }
}
