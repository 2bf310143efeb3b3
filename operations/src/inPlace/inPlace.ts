import { awaitApiServer } from '../apiServer/apiServer.js';
import { etcdCanSpare } from '../etcd/etcd.js';
import { assertOlderEtcdStarts } from '../etcd/olderEtcd.js';
import { rebootMachine, upgradeMachine } from './reboots.js';
import type { RebootMode } from '../clients/talos.js';
import {
  StepError,
  type LifecycleStep,
  type LifecycleInputs,
  type ReleaseTarget,
  type StepContext,
} from '../lifecycle/contract.js';
import { LIFECYCLE, type JoiningPhase, type LeavingPhase } from '../lifecycle/table.js';
import { messageOf } from '../runtime/errors.js';
import { schematicOf } from '../node/runningRelease.js';
import { OWN_RUN, type Step, type StepDeps } from '../lifecycle/step.js';
import { continueStep, join, leave } from '../lifecycle/steps.js';

/** A change that keeps the node's VM, disks and etcd member. */
export type InPlaceChange =
  | { kind: 'reboot'; mode: RebootMode }
  /** `image`: the installer of `inputs.release`. `previous`: what runs now, for a rollback; with its `etcd` if that is older. */
  | { kind: 'upgrade'; image: string; previous: { image: string; release: ReleaseTarget; etcd?: string } };

type Upgrade = Extract<InPlaceChange, { kind: 'upgrade' }>;

/** The phases of a replacement, and those that only an in-place change has. */
export type InPlacePhase = LeavingPhase | JoiningPhase | 'pull' | 'etcd quorum' | 'change' | 'roll back';

/** After a failure, the node is restored without a change, or rolled back to its previous Talos. */
export type InPlaceOutcome = 'changed' | 'restored' | 'rolled back';

export interface InPlaceResult {
  outcome: InPlaceOutcome;
  /** Why the change was not made or did not last. */
  why?: string;
}

export interface InPlaceOptions {
  /** Its signal stops the change only before the machine is touched; then the node is restored. */
  ctx?: Partial<StepContext>;
  deps?: Partial<StepDeps>;
  onPhase?: (phase: InPlacePhase, state: 'started' | 'finished' | 'failed') => void;
}

/** The VM stays, so its etcd member does not leave. */
const LEAVES = LIFECYCLE.filter(({ step }) => step === 'drain' || step === 'evacuation');
const JOINS = [...LIFECYCLE].reverse();

/**
 * Reboots or upgrades a node with every guard of a replacement: takes the lease, drains the node, moves its replicas,
 * checks the etcd quorum, and restores all of it afterwards. Safe to repeat after an interrupt.
 * @throws StepError when the node stays out of service; the lease is then still held for it.
 */
export async function changeInPlace(
  inputs: LifecycleInputs,
  change: InPlaceChange,
  options: InPlaceOptions = {},
): Promise<InPlaceResult> {
  return new GuardedChange(inputs, change, options).run();
}

/** Restores a node whose in-place change was stopped before the machine was touched. @throws StepError. */
export async function abortInPlace(inputs: LifecycleInputs, options: InPlaceOptions = {}): Promise<void> {
  await new GuardedChange(inputs, { kind: 'reboot', mode: 'default' }, options).undoDrain();
}

/** Runs lifecycle steps for a node that keeps its VM, and reports their phases. */
export class InPlaceRun {
  /** The next command after a failure. */
  protected readonly next: string = 'fix the problem, then run the same command again, which resumes here';
  private readonly deps: Partial<StepDeps>;
  /** For what must finish once begun: the restore, and everything from the change on. */
  private readonly unstoppable: Partial<StepContext>;

  constructor(
    protected readonly inputs: LifecycleInputs,
    private readonly options: InPlaceOptions,
  ) {
    this.deps = { ...OWN_RUN, ...options.deps };
    this.unstoppable = { ...options.ctx, signal: new AbortController().signal };
  }

  get isStopped(): boolean {
    return this.options.ctx?.signal?.aborted === true;
  }

  leave(step: LifecycleStep, ctx: Partial<StepContext> = {}): Promise<void> {
    return leave(step, this.inputs, { ...this.options.ctx, ...ctx }, this.deps);
  }

  protected async join(step: LifecycleStep, inputs = this.inputs): Promise<void> {
    await join(step, inputs, this.unstoppable, this.deps);
  }

  protected step<T>(name: string, act: (step: Step) => Promise<T>): Promise<T> {
    return continueStep(name, this.inputs, this.next, act, this.unstoppable, this.deps);
  }

  async phase<T>(phase: InPlacePhase, act: () => Promise<T>): Promise<T> {
    const { onPhase } = this.options;
    onPhase?.(phase, 'started');
    try {
      const result = await act();
      onPhase?.(phase, 'finished');
      return result;
    } catch (error) {
      onPhase?.(phase, 'failed');
      throw error;
    }
  }
}

/**
 * Takes one worker of a batch out of service: takes the lease, drains the node and moves its replicas. Its VM keeps
 * running. The engine would drain all workers at once; this process does one at a time, so that PodDisruptionBudgets
 * and LINSTOR can keep up. The engine later runs the same steps and finds them done. `abortInPlace` restores the node.
 * Returns early when the signal of `ctx` is aborted. @throws StepError; earlier steps are not undone.
 */
export async function drainMember(inputs: LifecycleInputs, options: InPlaceOptions): Promise<void> {
  const run = new InPlaceRun(inputs, options);
  for (const { step, leaving } of LIFECYCLE.filter((one) => one.step !== 'etcd' && one.step !== 'gate'))
    if (leaving === 'preflight' || !run.isStopped) await run.phase(leaving, () => run.leave(step));
}

class GuardedChange extends InPlaceRun {
  constructor(
    inputs: LifecycleInputs,
    private readonly change: InPlaceChange,
    options: InPlaceOptions,
  ) {
    super(inputs, options);
  }

  async run(): Promise<InPlaceResult> {
    const stopped = await this.takeOutOfService();
    if (stopped !== undefined) return { outcome: 'restored', why: stopped };
    const { change } = this;
    if (change.kind === 'reboot') {
      await this.phase('change', () => this.step('reboot', (step) => rebootMachine(step, change.mode)));
      await this.returnToService(this.inputs);
      return { outcome: 'changed' };
    }
    return this.upgrade(change);
  }

  /** Restores the node. A join does nothing when its leave never ran. */
  async undoDrain(): Promise<void> {
    for (const { joining, step } of JOINS.slice(2)) await this.phase(joining, () => this.join(step));
  }

  /** @returns why it stopped; the node is then restored. */
  private async takeOutOfService(): Promise<string | undefined> {
    const { change } = this;
    try {
      await this.phase('preflight', () => this.leave('turn', { keepsVm: true }));
      // Before the cordon: a registry that does not answer must not keep a node out of the cluster.
      if (change.kind === 'upgrade')
        await this.phase('pull', () =>
          this.step('pull', (step) => step.session.talos.pullImage(step.node.address, change.image)),
        );
      for (const { leaving, step } of LEAVES) {
        this.throwIfStopped();
        await this.phase(leaving, () => this.leave(step));
      }
      await this.phase('etcd quorum', () => this.step('etcd', etcdCanSpare));
      this.throwIfStopped();
      return undefined;
    } catch (error) {
      if (error instanceof StepError && error.step === 'preflight') return error.message;
      await this.undoDrain();
      return reasonOf(error);
    }
  }

  private throwIfStopped(): void {
    if (this.isStopped) throw new Error('stopped by Ctrl-C before the machine was changed');
  }

  private async upgrade(change: Upgrade): Promise<InPlaceResult> {
    try {
      await this.phase('change', () => this.step('upgrade', (step) => upgradeMachine(step, change.image)));
      await this.phase('join', async () => {
        await this.join('gate');
        if (this.inputs.node.role === 'controlplane') await this.step('join', (step) => awaitApiServer(step, true));
      });
    } catch (error) {
      return this.rollBack(change, reasonOf(error));
    }
    await this.returnToService(this.inputs, JOINS.slice(1));
    return { outcome: 'changed' };
  }

  /** Installs the previous Talos, unless it still runs: an installer that fails leaves the machine unchanged. */
  private async rollBack({ previous }: Upgrade, why: string): Promise<InPlaceResult> {
    const inputs = { ...this.inputs, release: previous.release };
    const untouched = await this.step('upgrade', (step) => runs(step, previous.release));
    if (!untouched)
      await this.phase('roll back', () =>
        this.step('upgrade', async (step) => {
          if (previous.etcd !== undefined) await assertOlderEtcdStarts(step, previous.etcd, why);
          await upgradeMachine(step, previous.image);
        }),
      );
    await this.returnToService(inputs);
    return { outcome: untouched ? 'restored' : 'rolled back', why };
  }

  private async returnToService(inputs: LifecycleInputs, joins = JOINS): Promise<void> {
    for (const { joining, step } of joins) await this.phase(joining, () => this.join(step, inputs));
  }
}

/** Whether the machine still runs that release, because the installer failed or the reboot never came. */
async function runs({ session, node }: Step, { talos, schematic }: ReleaseTarget): Promise<boolean> {
  const version = await session.talos.version(node.address);
  return version === talos && schematicOf(await session.talos.extensions(node.address)) === schematic;
}

/** Without state and next command: both are outdated, because the node is restored before this is reported. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof StepError)) return messageOf(error);
  const { node, step, details } = error;
  return `${node}: ${step} stopped. Expected: ${details.expected}. Found: ${details.found}`;
}
