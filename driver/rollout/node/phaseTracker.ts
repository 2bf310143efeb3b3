import type { EngineEvent } from '@pulumi/pulumi/automation';
import { phaseOf, type Phase, type PhaseEvent } from '../../run/phases';
import type { RunLog } from '../../run/runLog';
import { progressOf } from '../../engine/pulumi/progress';

/** Logs the phases and the progress of one node's update, from the engine's events. */
export class PhaseTracker {
  /** The first phase that failed. */
  failed: Phase | undefined;
  /** Phases that succeeded, in order. */
  readonly done: Phase[] = [];
  private readonly started = new Map<Phase, number>();

  /** No phase was started, and none has failed: the engine refused the update. */
  get untouched(): boolean {
    return this.started.size === 0 && this.failed === undefined;
  }

  get begun(): Phase[] {
    return [...this.started.keys()];
  }

  /** A phase has neither finished nor failed. */
  get isUnderWay(): boolean {
    return this.failed === undefined && this.begun.some((phase) => !this.done.includes(phase));
  }

  constructor(
    private readonly node: string,
    private readonly log: RunLog,
  ) {}

  add(event: EngineEvent): void {
    const change = phaseOf(event);
    if (change) this.note(change);
    this.addCopied(event);
    for (const progress of progressOf(event)) if (progress.node !== undefined) this.log.report(progress);
  }

  note({ phase, state }: PhaseEvent): void {
    if (state === 'started') {
      this.started.set(phase, Date.now());
      this.log.emit({ type: 'phase.started', node: this.node, phase });
      return;
    }
    if (state === 'failed') {
      this.failed ??= phase;
      return;
    }
    this.done.push(phase);
    const ms = Date.now() - (this.started.get(phase) ?? Date.now());
    this.log.emit({ type: 'phase.finished', node: this.node, phase, ms });
  }

  /** The last step of a join stores how much data the storage systems have copied to the new machine. */
  private addCopied({ resOutputsEvent }: EngineEvent): void {
    const outputs = resOutputsEvent?.metadata.new?.outputs as { found?: { copied?: string } } | undefined;
    const bytes = Number(outputs?.found?.copied ?? NaN);
    if (bytes > 0) this.log.emit({ type: 'data.copied', node: this.node, bytes });
  }
}
