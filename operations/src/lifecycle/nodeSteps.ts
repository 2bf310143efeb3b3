import type { LifecycleStep, StepContext, Watch, WhenPassed, StepChange } from '../runtime/contract/contract.js';
import { OWN_RUN, type Step, type StepDeps, type StepInputs } from '../step/step.js';
import { continueStep, join, leave, stepWithoutLease } from './steps.js';
import { entryOf, stepsFor, stepsOf, type InPlacePhase } from '../runtime/contract/table.js';

export interface InPlaceOptions {
  /** Its signal stops the change only before the machine is touched; then the node is restored. */
  ctx?: Partial<StepContext>;
  deps?: Partial<StepDeps>;
  /** Seconds that a changed node is watched once it is healthy. */
  watch?: number | undefined;
  onPhase?: (phase: InPlacePhase, state: 'started' | 'finished' | 'failed') => void;
}

/** Runs lifecycle steps of a node in this process, without the engine, and reports their phases. All throw StepError. */
export class NodeSteps {
  /** The last phase that failed. */
  failed: InPlacePhase | undefined;
  private readonly deps: Partial<StepDeps>;
  /** For what must finish once begun: the restore, and everything from the change on. */
  private readonly unstoppable: Partial<StepContext>;

  constructor(
    readonly inputs: StepInputs,
    private readonly options: InPlaceOptions,
  ) {
    this.deps = { ...OWN_RUN, ...options.deps };
    this.unstoppable = { ...options.ctx, signal: new AbortController().signal };
  }

  get isStopped(): boolean {
    return this.options.ctx?.signal?.aborted === true;
  }

  /** Ctrl-C ends it, because no further node follows then. */
  get watch(): Watch {
    const { watch: seconds = 0, ctx } = this.options;
    return { seconds, ...(ctx?.signal && { stop: ctx.signal }) };
  }

  /** Returns early after Ctrl-C. @param change default: that of the options. */
  async leave(steps: LifecycleStep[], change?: StepChange): Promise<void> {
    for (const step of steps)
      if (!this.isStopped)
        await this.phase(entryOf(step).leaving, () =>
          leave(step, this.inputs, { ...this.options.ctx, ...(change && { change }) }, this.deps),
        );
  }

  /** Runs those steps that the node's role has, from the bottom of the table up. A join does nothing when its leave never ran. */
  async join(steps: LifecycleStep[], inputs = this.inputs, ctx: Partial<StepContext> = {}): Promise<void> {
    const ofRole = stepsOf(inputs.node.role).filter((step) => steps.includes(step));
    for (const step of ofRole.reverse())
      await this.phase(entryOf(step).joining, () => join(step, inputs, { ...this.unstoppable, ...ctx }, this.deps));
  }

  /** Allows replicas and pods on a running node again, checks the cluster's health, and releases the lease. */
  undoDrain(): Promise<void> {
    return this.join(stepsFor('lease', 'drain'));
  }

  /** The same for a node that was changed, which is watched before the lease is released. */
  finish(steps = stepsFor('lease', 'drain'), whenPassed?: WhenPassed): Promise<void> {
    return this.join(steps, this.inputs, { watch: this.watch, whenPassed });
  }

  underLease<T>(name: string, act: (step: Step) => Promise<T>): Promise<T> {
    return continueStep(name, this.inputs, act, this.unstoppable, this.deps);
  }

  /** For reads, and for the only control plane while its API server is down. */
  withoutLease<T>(name: string, act: (step: Step) => Promise<T>): Promise<T> {
    return stepWithoutLease(name, this.inputs, act, this.unstoppable, this.deps);
  }

  async phase(phase: InPlacePhase, act: () => Promise<unknown>): Promise<void> {
    const { onPhase } = this.options;
    onPhase?.(phase, 'started');
    try {
      await act();
      onPhase?.(phase, 'finished');
    } catch (error) {
      this.failed = phase;
      onPhase?.(phase, 'failed');
      throw error;
    }
  }
}
