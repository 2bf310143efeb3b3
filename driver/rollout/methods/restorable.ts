import { diskHolderName, keyOf } from '@prox-ops/operations/clients/diskSlots';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { startJoiningVm, startKeptVm, startStoppedVm } from '@prox-ops/operations/lifecycle/stoppedVm';
import { hasPendingInstallation, runsNoneOf } from '@prox-ops/operations/methods/inPlace/bootEntry';
import { lacksNewParts } from '@prox-ops/operations/methods/inPlace/otherForm';
import { undoOf } from '@prox-ops/operations/methods/settings/revert';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import type { ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import type { ChangeProgress } from '@prox-ops/operations/procedure/recovery';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { StepError } from '@prox-ops/operations/runtime/findings/refusal';
import { type Step, type StepInputs, withControlPlanes } from '@prox-ops/operations/step/step';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { recordedCustody } from '@prox-ops/operations/dataDisk/custody';
import { type LifecycleStep, lifecycleType, STEP, stepsFor } from '@prox-ops/operations/runtime/contract/table';
import { type NodeInRun, mergedContext } from '@prox-ops/operations/runtime/contract/runContext';
import { withNext } from '@prox-ops/operations/runtime/words';
import { planCluster, readDescription } from '../../../config/plan';
import { slotWith } from '../../../config/releases/slots';
import type { StackConfig } from '../../../config/schema';
import { ChangeSet } from '../../engine/pulumi/changes';
import { preview, type UpdateOptions } from '../../engine/pulumi/engine';
import { currentSchematicId } from '../../engine/state/schematics';
import { CONFIGURATION_TYPE, DATA_DISK_TYPE, type StackState } from '../../engine/state/state';
import { vmAddress } from '../../engine/vms/doomed';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { withStrangersApart } from '@prox-ops/operations/deletion/nodeVm';
import { ownerIn } from '../../engine/state/owner';
import { lacksVm } from '@prox-ops/operations/diagnosis/facts';
import { readVmDisks } from '@prox-ops/operations/diagnosis/vmDisks';
import type { PlannedNode } from '../../plan/rollPlan';
import { Blocked, CommandError, ExitCode, failAs } from '../../run/exit';
import { siblingUrn } from '../../run/urn';
import { stackConfig } from '../../stack/stackFile';
import { readLease, tryReadLease } from '../common/lease';
import { PhaseTracker } from '../node/phaseTracker';
import { stepOptions } from '../node/procedureRun';
import { isBeingReplaced, nodeStage, type NodeStage } from '../node/stage';
import { inputsFromState, nodeInputs, readStage, runningNode } from '../node/runningNode';
import { isParallel, type Run, unstoppable } from '../common/run';
import { applyUpdate, contextOf } from '../common/update';
import { noWayBack, talosRollback } from './wayBack';
import { revertNodeSettings } from './settings';
import { proxmoxOf } from '../../engine/access/clients';
import { recordReturned } from '../../engine/repairs/repairs';
import { promisedDisksOf } from '../../engine/repairs/ownedDisks';

type Described = { talos: string; kubernetes?: string | undefined; schematic?: string | undefined };

/** Returns a node to service as it is, whichever run or method has taken it out. A replacement builds on that. */
export class Restorable implements ChangeMethod {
  protected readonly tracker: PhaseTracker;

  constructor(
    protected readonly run: Run,
    readonly name: string,
  ) {
    this.tracker = new PhaseTracker(name, run.log);
  }

  join(): Promise<void> {
    return Promise.reject(new Blocked(`Its replacement is not in the plan. To see why, run ${proxOps('plan')}`));
  }

  /** Needs neither an update nor a state that can be written, unless the node has a new VM. */
  async restore(): Promise<void> {
    const { run, name } = this;
    const { stack } = run;
    const removed = await removedNode(stack, name);
    if (removed) return this.restoreRemoved(removed);
    const found = await readStage(stack, name);
    // Only the lease knows what a change in place has left. A half-replaced control plane may be why it cannot be read.
    const node = nodeStage(found.state, await (isBeingReplaced(found) ? tryReadLease : readLease)(stack), name);
    const undo = node.leased && undoOf(node.leased);
    if (undo) return revertNodeSettings(run, name, undo);
    if (isBeingReplaced(node)) {
      await this.removeStrayInstallation(node);
      if (!node.unchanged) return this.joinNewVm(node);
      return this.undoLeave(await this.stepsFromState(node.state, node.unchanged), node.leftSteps);
    }
    if (node.leased?.installBoot) await this.startKeptVm();
    // A new installation ends with the node in service.
    if (!(await this.removeStrayInstallation(node))) await (await this.steps()).undoDrain();
  }

  /** For a node whose change keeps its VM. @throws StepError. */
  async startKeptVm(): Promise<void> {
    await (await this.steps()).withoutLease('join', startKeptVm);
  }

  async inspect(): Promise<ChangeProgress> {
    const node = await readStage(this.run.stack, this.name);
    switch (node.stage) {
      case 'inService':
      case 'leased':
      case 'incomplete':
      case 'absent':
        return { machine: 'old' };
      case 'vmGone':
      case 'vmForgotten':
        return { machine: 'changed' };
      case 'unjoined':
        if (needsItsReplacement(node)) return { machine: 'changed' };
        break;
      case 'leaving':
      case 'pastLastCheck':
      case 'joining':
    }
    return (await this.isVmGone(node)) ? { machine: 'changed' } : this.withOldVm(node);
  }

  /** Whether `restore` would change the machine configuration of a new VM, because the stack file was corrected meanwhile. */
  async hasOldConfiguration(found: NodeStage): Promise<boolean> {
    if (found.unchanged) return false;
    const changes = new ChangeSet();
    try {
      const restoring = await this.restoring(found, changes);
      await preview(this.run.stack, { ...restoring, run: { ...restoring.run, preview: { planOnly: true } } });
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      // It cannot be restored. Its replacement may still be possible.
      return false;
    }
    return changes.touched().some(({ type }) => type === CONFIGURATION_TYPE);
  }

  /**
   * Whether the node needs its own release as its default boot entry before its change continues. After a boot from the
   * menu, another installation would overwrite the release that it runs, which may be the only one that boots.
   */
  async needsOwnDefault({ action }: PlannedNode): Promise<boolean> {
    const { stack } = this.run;
    const { installBoot } = (await readLease(stack))?.inProgress.find(({ node }) => node === this.name) ?? {};
    if (!installBoot) return false;
    // Fails at once if its machine is off.
    const { joined } = await runningNode(stack, this.name);
    const isNeeded = async (step: Step): Promise<boolean> => {
      if (!(await hasPendingInstallation(step))) return false;
      if (action !== 'upgrade') return true;
      const hasBooted = installBoot !== (await step.session.talos.bootId(step.node.address));
      return hasBooted && joined !== undefined && !(await runsNoneOf(step, [joined]));
    };
    return (await this.steps()).withoutLease('upgrade', isNeeded).catch(failAs([StepError], ExitCode.outOfService));
  }

  /** That VM cannot return to service if it was the last etcd member of its version, and has left. */
  protected async withOldVm(found: NodeStage): Promise<ChangeProgress> {
    const talos = runningOf(found)?.talos;
    return { machine: 'old', onlyForwards: talos && (await noWayBack(this.run.stack, this.name, talos, 'finish')) };
  }

  protected stepsWith(inputs: StepInputs): NodeSteps {
    return new NodeSteps(inputs, stepOptions(this.run, this.name, this.tracker));
  }

  protected async steps(): Promise<NodeSteps> {
    return this.stepsWith((await nodeInputs(this.run.stack, this.name)).inputs);
  }

  /** For the VM that the state has. The stack file may describe the next one. */
  protected async stepsFromState(state: StackState, node: NodeTarget): Promise<NodeSteps> {
    return this.stepsWith(withControlPlanes(await inputsFromState(this.run.stack, state, node), state.members()));
  }

  /**
   * Returns the old VM to service, and then records that. The lease is released only afterwards: it stops a direct
   * `pulumi up`, which would skip the steps that the state has as done.
   * @param left the steps that the engine is known to have run. It may have failed to record the next one.
   */
  protected async undoLeave(steps: NodeSteps, left: LifecycleStep[]): Promise<void> {
    // The last check shuts down a VM with a data disk. Any other may be off because its owner wants that.
    const hasDataDisk = recordedCustody(steps.inputs.node) !== 'none';
    const mayBeOff = left.includes(hasDataDisk ? STEP.LinstorEvacuation : STEP.NodeReady);
    const boots = mayBeOff && (await steps.withoutLease('roll back', startStoppedVm));
    // The evacuation may have failed because LINSTOR does not answer. If it has begun, the uncordon ends it.
    const due = boots ? stepsFor('lease', 'drain', 'machine') : [STEP.HealthGate, STEP.NodeDrain, ...left];
    let recording: Promise<void> | undefined;
    const record = (): Promise<void> => (recording ??= this.recordReturn());
    await steps.join(due, steps.inputs, { whenPassed: record });
    // Without the node in the lease, no step has called it.
    await record();
  }

  protected recordReturn(): Promise<void> {
    const { run, name } = this;
    return recordReturned(run.stack, (state) => nodeStage(state, undefined, name).unchanged, {
      report: run.log.reconciled,
    });
  }

  /** Only the engine can configure a VM that has never been in service, and create its steps. */
  private async joinNewVm(found: NodeStage): Promise<void> {
    const { run, name } = this;
    const restoring = await this.restoring(found, new PhaseTracker(name, run.log));
    await this.startOldVm(found);
    // Neither a policy nor Ctrl-C may keep the node out of service.
    await applyUpdate(run, {
      ...restoring,
      message: `prox-ops abort: ${name}`,
      signal: undefined,
      policyPacks: [],
    });
    if (isParallel(run)) await (await this.steps()).undoDrain();
  }

  /** Without its entry in the stack file, no installer is known for it. */
  private async restoreRemoved(inputs: StepInputs): Promise<void> {
    const steps = this.stepsWith(inputs);
    if (await steps.withoutLease('upgrade', hasPendingInstallation))
      throw removedError(this.name, 'its next boot may start another Talos, and it was removed from the stack file');
    await steps.undoDrain();
  }

  /** Until the last check, the state keeps a VM that was deleted in Proxmox, or has lost its system disk. Without an answer, it counts as present. */
  private async isVmGone({ joined, state }: NodeStage): Promise<boolean> {
    const { stack } = this.run;
    const node = joined?.node;
    if (!node || node.metal) return false;
    const proxmox = await proxmoxOf(stack, await stackConfig(stack));
    const listed = await proxmox.site().catch(ignoreProxmoxError);
    const site = listed && (await withStrangersApart(proxmox, listed, [node], ownerIn(state)));
    const guest = site?.guests.find(({ vmid }) => vmid === node.vmId);
    if (!site || !guest) return lacksVm(site, node);
    return (await readVmDisks(proxmox.writer, site, guest)).lacksSystemDisk === true;
  }

  /** The engine deletes the machine configuration right before the VM, which may be off by then. */
  protected async startOldVm({ stage, state, joined, configuration }: NodeStage): Promise<void> {
    if (stage === 'pastLastCheck' && joined && configuration?.pendingReplacement)
      await this.startVm('roll back', state, joined.node);
  }

  /** Starts a new VM that has run, and was stopped before it passed the health checks. No update would do that. */
  protected async startNewVm(node: NodeStage): Promise<void> {
    const { stage, state, vm, identity, joined, configuration } = node;
    if (stage === 'joining' && joined) await this.startVm('join', state, joined.node, startJoiningVm);
    const isUnjoined = stage === 'unjoined' || (stage === 'incomplete' && !joined);
    const isConfigured = configuration !== undefined && !configuration.pendingReplacement;
    const wasStarted = !awaitsDisk(node) && !vm?.initErrors?.length;
    if (isUnjoined && identity && !identity.metal && (isConfigured || wasStarted))
      await this.startVm('join', state, identity);
  }

  private async startVm(
    step: 'roll back' | 'join',
    state: StackState,
    node: NodeTarget,
    start = startStoppedVm,
  ): Promise<void> {
    await (await this.stepsFromState(state, node)).withoutLease(step, start);
  }

  /** The update of all resources of the node, with the release that its VM runs. @throws CommandError as `keptRelease`. */
  private async restoring(
    found: NodeStage,
    events: PhaseTracker | ChangeSet,
  ): Promise<Pick<UpdateOptions, 'targets' | 'run' | 'onEvent'>> {
    const { run, name } = this;
    const config = await stackConfig(run.stack);
    const release = keptRelease(config, found);
    const joined = found.joined?.node ?? found.identity;
    const ownedDisks = promisedDisksOf(found.state, name);
    return {
      targets: [...new Set([...found.state.ofNode(name).map(({ urn }) => urn), ...addedDataDisks(config, found)])],
      run: mergedContext(contextOf(run), {
        nodes: {
          [name]: {
            ...release,
            ...(joined && { restored: joined }),
            ...(ownedDisks.length > 0 && { found: { ownedDisks } }),
          },
        },
        scope: { onlyNodes: [name] },
        update: { wholeBatch: isParallel(run) },
      }),
      onEvent: (event) => events.add(event),
    };
  }

  /**
   * An interrupted upgrade may have left what would count as a manual change: another release for its next boot, removed
   * settings, or a running release that neither the state nor the stack file has. Then the release of the state is installed
   * again. @returns whether that was done.
   */
  private async removeStrayInstallation({ leased, state }: NodeStage): Promise<boolean> {
    if (!leased?.installBoot) return false;
    const { run, name } = this;
    const { config, planned, joined, applied } = await nodeInputs(run.stack, name, state);
    const schematic = planned.installer ?? currentSchematicId(config, state, planned.variant);
    const wanted = schematic === undefined ? [] : [{ talos: planned.release.talos, schematic }];
    const isStray = async (step: Step): Promise<boolean> =>
      (await hasPendingInstallation(step)) ||
      (await lacksNewParts(step, applied)) ||
      (joined !== undefined && runsNoneOf(step, [joined, ...wanted]));
    if (!(await (await this.steps()).withoutLease('upgrade', isStray))) return false;
    const running = await runningNode(run.stack, name);
    run.log.progress('an upgrade may have left another Talos for its next boot: installing its own again', name);
    const method = talosRollback(unstoppable(run), running, running.inputs.release);
    await method.leave();
    await method.change();
    await method.join();
    return true;
  }
}

/**
 * The inputs of a node that the stack file no longer has, from the state. An update would delete such a node, so only the
 * driver can restore it. A later removal runs all steps again, see `repeatAllSteps`.
 * @returns undefined for a node of the stack file.
 * @throws CommandError if it has left etcd, or if its VM may be deleted without a further check.
 */
export async function removedNode(stack: Stack, name: string): Promise<StepInputs | undefined> {
  const { nodes } = await stackConfig(stack);
  if (nodes[name] !== undefined) return undefined;
  const { stage, state, joined } = await readStage(stack, name);
  const resources = state.ofNode(name);
  if (resources.length === 0)
    throw new CommandError(`Expected a node of the stack (${Object.keys(nodes).join(', ')}), found ${name}.`);
  const node = joined?.node;
  // The driver undoes only the drain, and does not return a control plane to etcd.
  const hasLeftEtcd =
    node?.role === 'controlplane' && !resources.some(({ type }) => type === lifecycleType(STEP.EtcdMembership));
  if (node && (stage === 'inService' || stage === 'incomplete') && !hasLeftEtcd)
    return inputsFromState(stack, state, node);
  throw removedError(name, 'it was removed from the stack file');
}

/** Only its replacement can let a new VM join that still lacks its own system disk, or is not where the node last joined. */
function needsItsReplacement(node: NodeStage): boolean {
  if (awaitsDisk(node)) return true;
  if (!node.vm || !node.joined) return false;
  const [{ inputs }, { vmId, host, address }] = [node.vm, node.joined.node];
  return inputs.vmId !== vmId || inputs.nodeName !== host || (vmAddress(inputs) ?? address) !== address;
}

function awaitsDisk({ vm }: NodeStage): boolean {
  return [vm?.inputs.tags].flat().includes(AWAITS_DISK);
}

function removedError(name: string, why: string): CommandError {
  return new CommandError(
    `${name} cannot return to service, because ${why}.\n` +
      `To keep the node, add it there again, then run ${proxOps(`abort ${name}`)}\n` +
      `To remove it from the cluster, run ${proxOps('roll')}`,
    ExitCode.outOfService,
  );
}

/**
 * The release in the VM's description, which names only Talos if an early version wrote it. An adopted VM has none there:
 * then the release of its last join.
 */
function runningOf({ vm, joined }: NodeStage): Described | undefined {
  if (vm === undefined) return undefined;
  const { talos, kubernetes, schematic } = readDescription(vm.inputs.description);
  return talos === undefined ? joined?.release : { talos, kubernetes, schematic };
}

/** The node's resources depend on each data disk of the stack file, also on one that was added after its change began. */
function addedDataDisks(config: StackConfig, { name, vm }: NodeStage): string[] {
  const { dataDisks = [] } = planCluster(config).nodes.find((node) => node.name === name) ?? {};
  const disks = vm?.inputs['disks'] as { interface: string }[] | undefined;
  if (!vm || !Array.isArray(disks)) return [];
  const added = dataDisks.filter((disk) => !disks.some((one) => one.interface === keyOf(disk)));
  return added.map(({ slot }) => siblingUrn(vm.urn, DATA_DISK_TYPE, diskHolderName({ node: name, slot })));
}

/** Keeps the release that the node's VM runs, whichever the stack file has by now. @throws CommandError if it has no VM. */
function keptRelease(config: StackConfig, found: NodeStage): NodeInRun {
  const node = found.name;
  const running = runningOf(found);
  if (running === undefined)
    throw new CommandError(
      withNext(`${node} cannot return to service, because the state has no VM for it.`, proxOps('roll')),
      ExitCode.outOfService,
    );
  const joined = found.joined?.release;
  const { talos, kubernetes = joined?.kubernetes, schematic = joined?.schematic } = running;
  const slot = kubernetes === undefined ? undefined : slotWith(config, node, { talos, kubernetes, schematic });
  const release = kubernetes !== undefined && schematic !== undefined && { talos, kubernetes, schematic };
  return { ...(slot && { slot }), ...(release && { change: { action: 'apply', kept: { release } } }) };
}
