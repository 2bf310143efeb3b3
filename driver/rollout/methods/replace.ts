import type { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { discardNewVm } from '@prox-ops/operations/lifecycle/withoutApi';
import { cordonIfRegistered } from '@prox-ops/operations/node/cordon';
import { replacesVm, effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';
import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import { STOPPED } from '@prox-ops/operations/procedure/changeNodes';
import type { ChangeProgress } from '@prox-ops/operations/procedure/recovery';
import {
  driverSteps,
  entryOf,
  LIFECYCLE,
  type LifecycleStep,
  stepsFor,
} from '@prox-ops/operations/runtime/contract/table';
import { named } from '@prox-ops/operations/runtime/words';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { vmNeedsOf } from '../../../config/machines/vmHardware';
import { clonedNodes } from '../../engine/vms/platforms';
import { reconcile } from '../../engine/repairs/reconcile';
import { readState, type StackState } from '../../engine/state/state';
import { ranBefore, type PlannedNode } from '../../plan/rollPlan';
import { CommandError, ExitCode, messageOf } from '../../run/exit';
import { type StackFileEdit, filePorts, stackConfig, stackFileOf } from '../../stack/stackFile';
import { followsDeletion, operationOf, phaseOf } from '../../run/phases';
import { nodeStage, type NodeStage } from '../node/stage';
import { nodeInputs, readStage } from '../node/runningNode';
import { leaveTakenId, provideMissingHolders, repeatLeftSteps } from './repeatInterruptedLeave';
import { isParallel, type Run, unstoppable } from '../common/run';
import { applyUpdate, policyPacksFor } from '../common/update';
import { Restorable } from './restorable';
import { saveEtcdBeforeAdding } from '../node/newControlPlane';
import { recordedCustody } from '@prox-ops/operations/dataDisk/custody';
import { plannedFate } from '@prox-ops/operations/preflight/rules/storage/plannedFate';

/** Gives a node a new VM; also adds or removes one. `LIFECYCLE` says which steps the engine runs, all in `change`. */
export class Replacement extends Restorable {
  /** The nodes whose VMs are replaced in the same update. */
  private batch: { members: Replacement[]; update?: Promise<void> } = { members: [this] };
  private readonly driverSteps = driverSteps(isParallel(this.run));
  /** The engine has finished with it. */
  private isUpdated = false;
  /** False if this run only continues what an earlier one has begun. */
  private hasBegun = false;
  /** Read before the update, which may fail because the state is out of reach. Undefined without the old VM. */
  private before: { found: NodeStage; steps: NodeSteps } | undefined;
  /** The node is in service again, but the state does not show that. */
  private isUnrecorded = false;

  /** @param withoutApi its VM is that of the only control plane, whose API server has never started. */
  constructor(
    run: Run,
    private readonly node: PlannedNode,
    private readonly withoutApi = false,
  ) {
    super(run, node.name);
  }

  static together(run: Run, nodes: PlannedNode[]): Replacement[] {
    const batch = { members: nodes.map((node) => new Replacement(run, node)) };
    for (const member of batch.members) member.batch = batch;
    return batch.members;
  }

  get hasCreatedVm(): boolean {
    return this.tracker.done.includes('create VM');
  }

  check(): Promise<void> {
    this.hasBegun = true;
    return this.leaveSteps(stepsFor('lease'));
  }

  async cordon(): Promise<void> {
    await (await this.steps()).underLease('drain', cordonIfRegistered);
  }

  async leave(): Promise<void> {
    const { stack, log } = this.run;
    this.hasBegun = true;
    if (this.withoutApi) await this.discard();
    if (this.node.action === 'roll back') await reconcile({ stack, log, neededTemplates: [] });
    if (effectsOf(this.node).vm === 'created') {
      const found = await readStage(stack, this.name);
      await this.startOldVm(found);
      await this.startNewVm(found);
    }
    await saveEtcdBeforeAdding(this.run, [this.node]);
    if (this.driverSteps.length === 0) return this.repeatLeave(this.run);
    await this.leaveSteps(this.batch.members.length > 1 ? stepsFor('drain') : this.driverSteps);
  }

  private async leaveSteps(due: LifecycleStep[]): Promise<void> {
    const { state, planned, inputs } = await nodeInputs(this.run.stack, this.name);
    const steps = this.stepsWith(inputs);
    // For a disk that the VM owns, only the update decides whether it is handed over, so these steps do not count on it.
    const fate = recordedCustody(steps.inputs.node) === 'held' ? plannedFate(this.node) : undefined;
    if (fate === 'follows') await provideMissingHolders(steps, state, planned);
    await steps.leave(due, {
      action: 'replace',
      isRequested: this.node.forced !== undefined,
      forgetsTakenId: true,
      ...(fate && { plannedFate: fate }),
    });
  }

  change(): Promise<void> {
    return (this.batch.update ??= this.updateUntilStopped(this.batch.members));
  }

  /** Ctrl-C ends the update only while a node can still keep its VM. Later, another update would have to finish the same work. */
  private async updateUntilStopped(members: Replacement[]): Promise<void> {
    const { signal, log } = this.run;
    const controller = new AbortController();
    const stop = (): void => {
      if (members.some((one) => one.mayKeepVm())) return controller.abort();
      for (const { name } of members)
        log.progress(`${STOPPED} This node is finished first. Its machine is changed already.`, name);
    };
    signal.addEventListener('abort', stop);
    await this.update(members, controller.signal).finally(() => signal.removeEventListener('abort', stop));
  }

  override async join(): Promise<void> {
    this.tracker.failed = undefined;
    if (!this.isUpdated) {
      await this.repeatLeave(unstoppable(this.run));
      await this.update([this], undefined);
    }
    if (this.driverSteps.length > 0) await (await this.steps()).finish(this.driverSteps);
  }

  override async restore(): Promise<void> {
    const { run, name, before, tracker } = this;
    const state = await readState(run.stack).catch(() => undefined);
    const begun = LIFECYCLE.filter(({ leaving }) => tracker.begun.includes(leaving)).map(({ step }) => step);
    await (state || !before ? super.restore() : this.undoLeave(before.steps, begun)).catch((error: unknown) => {
      if (!this.isUnrecorded || !this.hasBegun) throw error;
      run.log.notice(
        name,
        `${name} is in service again on its old VM. The state could not record that, so the rollout lease stays held. ` +
          `Once the state can be written, run ${proxOps('abort')}`,
      );
    });
  }

  protected override recordReturn(): Promise<void> {
    return super.recordReturn().catch((error: unknown) => {
      this.isUnrecorded = true;
      throw error;
    });
  }

  /** Without the state, the engine's events show whether the old VM is untouched. */
  override inspect(): Promise<ChangeProgress> {
    return this.inspectState().catch(async (error: unknown) => {
      const { before, tracker } = this;
      const isHeld = error instanceof CommandError && error.exitCode === ExitCode.held;
      if (!before || isHeld || !this.mayKeepVm()) throw error;
      return { ...(await this.withOldVm(before.found)), failed: tracker.failed };
    });
  }

  private async inspectState(): Promise<ChangeProgress> {
    const { stack, log } = this.run;
    const { name, tracker, hasBegun } = this;
    const { failed, done } = tracker;
    // If the first step fails, it has released the lease again.
    const isUntouched = hasBegun && (tracker.untouched || (failed === 'preflight' && done.length === 0));
    // The engine may have been killed, or the VM deleted manually.
    if (!isUntouched && (tracker.isUnderWay || failed === 'delete VM'))
      await reconcile({ stack, log, neededTemplates: [] });
    // The state names the disk as the next VM would have it. If Proxmox does not answer, the next run corrects that.
    else if ((await readState(stack)).custodyOf(name) === 'promised')
      await reconcile({ stack, log, neededTemplates: [] }).catch(() => undefined);
    if (isUntouched) return { machine: 'untouched' };
    const found = await readStage(stack, name);
    if (this.hasNoOldVm() || !found.state.hasVm(name)) return { machine: 'changed', failed };
    const isDeleting = hasBegun
      ? tracker.begun.includes('delete VM')
      : ['pastLastCheck', 'unjoined'].includes(found.stage);
    return isDeleting ? { machine: 'deleting', failed } : { ...(await this.withOldVm(found)), failed };
  }

  private async discard(): Promise<void> {
    const { config, planned, inputs } = await nodeInputs(this.run.stack, this.name);
    const needs = vmNeedsOf(config, planned);
    await this.stepsWith(inputs).withoutLease('roll back', (step) =>
      discardNewVm({ ...step, ctx: { ...step.ctx, change: { action: 'replace', next: { node: step.node, needs } } } }),
    );
  }

  private async repeatLeave(run: Run): Promise<void> {
    const { node, tracker } = this;
    if (replacesVm(node) && !this.hasNoOldVm()) await repeatLeftSteps(run, node, tracker);
  }

  private mayKeepVm(): boolean {
    return !this.hasNoOldVm() && !this.tracker.begun.includes('delete VM');
  }

  private hasNoOldVm(): boolean {
    const { begun, done } = this.tracker;
    return begun.some(followsDeletion) || done.includes('delete VM') || this.node.action === 'finish';
  }

  /** @param signal undefined: Ctrl-C does not interrupt it. */
  private async update(members: Replacement[], signal: AbortSignal | undefined): Promise<void> {
    const { run } = this;
    const { watch, nextNode } = run.batch;
    const nodes = members.map(({ node }) => node);
    const names = nodes.map(({ name }) => name);
    for (const { node, tracker } of members) await leaveTakenId(run, node, tracker);
    const state = await readState(run.stack);
    for (const member of members) {
      const found = nodeStage(state, undefined, member.name);
      member.before = found.unchanged && { found, steps: await member.stepsFromState(state, found.unchanged) };
    }
    // Not a second time.
    const forced = members.flatMap((one) =>
      state.hasVm(one.name) && !one.hasNoOldVm() ? (one.node.forced ?? []) : [],
    );
    const inRun = (node: PlannedNode): NodeInRun => ({
      ...ranBefore(node),
      ...changeInUpdate(node, run, state, forced.includes(node.forced ?? '')),
    });
    await applyUpdate(run, {
      targets: nodes.flatMap(({ urns }) => urns),
      deletes: names,
      ...(forced.length > 0 && { replace: forced }),
      run: {
        scope: { onlyNodes: names },
        nodes: Object.fromEntries(nodes.map((node) => [node.name, inRun(node)])),
        update: {
          ...(isParallel(run) && { wholeBatch: true }),
          ...(watch > 0 && { watch }),
          ...(nextNode !== undefined && { nextNode }),
        },
      },
      onEvent: (event) => {
        const urn = operationOf(event)?.urn;
        // An event without a resource is a line that a step printed. It names its node, so any tracker will do.
        const isAnyone = urn === undefined || members.length === 1;
        members.find(({ node }) => isAnyone || node.urns.includes(urn))?.observe(event);
      },
      message: `prox-ops roll: ${names.join(', ')}`,
      signal,
      policyPacks: policyPacksFor(run, nodes),
    });
    for (const member of members) member.isUpdated = true;
    await this.forgetPlatforms().catch((error: unknown) =>
      run.log.notice('stack file', `Remove \`platform\` from ${named(names)} yourself: ${messageOf(error)}`),
    );
  }

  /** A direct `pulumi up` has only the stack file, and would name the installer of the earlier VM. */
  private async forgetPlatforms(): Promise<void> {
    const { stack, log } = this.run;
    const config = await stackConfig(stack);
    if (Object.values(config.nodes).every(({ platform }) => platform === undefined)) return;
    const state = await readState(stack);
    const names = clonedNodes(state, config).filter((name) => state.hasVm(name));
    if (names.length === 0) return;
    const edits = names.map((name): StackFileEdit => [['nodes', name, 'platform'], undefined]);
    await filePorts(stack).writeIfValid(stackFileOf(stack), edits);
    log.notice(
      'stack file',
      `The key \`platform\` of ${named(names)} described an earlier VM, and was removed. Commit that change.`,
    );
  }

  private observe(event: EngineEvent): void {
    const change = phaseOf(event);
    const ofDriver = this.driverSteps.map(entryOf).flatMap(({ leaving, joining }): string[] => [leaving, joining]);
    if (!change || change.state === 'failed' || !ofDriver.includes(change.phase)) this.tracker.add(event);
    else if (change.phase === 'health' && change.state === 'finished') this.isUpdated = true;
  }
}

/** What is left of the node's change for this update. */
function changeInUpdate(node: PlannedNode, { clones, batch }: Run, state: StackState, isRequested: boolean): NodeInRun {
  const { name, action } = node;
  // A rollback is a clone of another template.
  const isCopied = action === 'replace' && batch.copied.includes(name);
  const systemDisk = isCopied ? 'copied' : clones.linkable.includes(name) ? 'linked' : 'full';
  const newVm = { isRequested, systemDisk } as const;
  switch (action) {
    case 'remove':
      return { change: { action } };
    case 'add':
      return { change: { action, ...newVm } };
    case 'finish': {
      // An adopted VM that was not deleted after all still has its own image and platform.
      const hasOldVm = nodeStage(state, undefined, name).stage === 'pastLastCheck';
      return {
        change: state.hasVm(name) ? { action, ...newVm, hasOldVm } : { action: 'replace', ...newVm },
        ...(!hasOldVm && { keepsNothing: true }),
      };
    }
    default:
      return replacesVm(node) ? { change: { action: 'replace', ...newVm } } : {};
  }
}
