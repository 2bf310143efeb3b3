import { KubernetesError } from '../clients/kubernetes.js';
import type { Pod } from '../clients/kubernetesObjects.js';
import { onError } from '../runtime/errors.js';
import type { NextAction } from '../runtime/findings/remedy.js';
import { Progress, type RemainingWork } from '../runtime/time/waiting.js';
import { afterCtrlC, type Step } from '../step/step.js';
import type { DrainHold } from '../storage/backend.js';
import { readStorage } from '../storage/guard.js';
import { isGuardedByStorage } from '../storage/parts.js';
import { keepHolding } from '../storageSteps/storageSettings.js';
import { podId } from '../workloads/replicas.js';
import { ClusterView } from '../cluster/view.js';

/** Milliseconds. A budget usually refuses for a moment, and an answer needs all volumes and pods of the cluster. */
const ASK_EVERY = 10_000;

/** Asks the storage systems during one drain why their budgets refuse evictions, and how much work is left. */
export class StorageHolds {
  /** By the id of the pod. */
  private holds = new Map<string, DrainHold>();
  private askedAt: number | undefined;
  /** Measured from the first answer that a system is copying, across all attempts. */
  private progress: Progress | undefined;
  private readonly heedCtrlC: (waiting: string) => void;

  constructor(private readonly step: Step) {
    this.heedCtrlC = afterCtrlC(step);
  }

  /** @param refused the pods whose last eviction was refused. @throws StoppedWaiting soon after Ctrl-C, while data is copied. */
  async update(refused: Pod[]): Promise<void> {
    const { clock } = this.step.ctx;
    const guarded = refused.filter(isGuardedByStorage);
    if (guarded.length === 0) return this.holds.clear();
    this.askedAt ??= clock.elapsed();
    if (clock.elapsed() - this.askedAt < ASK_EVERY) return;
    this.askedAt = clock.elapsed();
    // A pod of the system that has started may have restored the policy that refuses. Its webhook may be among the evicted pods.
    await keepHolding(this.step).catch(onError([KubernetesError], () => undefined));
    // The budget still protects the data. The last answer stays, because work that vanishes would count as progress.
    this.holds = await this.ask(guarded).catch(() => this.holds);
    const copying = this.all.find(({ isCopying }) => isCopying);
    if (copying) this.progress ??= new Progress(clock, this.patience);
    this.progress?.note(this.left);
    if (copying) this.heedCtrlC(copying.reason);
  }

  reasonFor(pod: Pod): string | undefined {
    return this.holds.get(podId(pod))?.reason;
  }

  get left(): RemainingWork {
    return Object.fromEntries(this.all.flatMap(({ left }) => Object.entries(left)));
  }

  /** Whether a system copies data, and has made progress within the timeout of storage, which is longer than a drain's. */
  get needsMoreTime(): boolean {
    return this.isCopying && this.stalledFor * 1000 < this.patience;
  }

  /** Seconds since the last progress of a copy. */
  get stalledFor(): number {
    const now = this.step.ctx.clock.elapsed();
    return Math.floor((now - (this.progress?.since ?? now)) / 1000);
  }

  get isCopying(): boolean {
    return this.all.some(({ isCopying }) => isCopying);
  }

  get wayOut(): NextAction | undefined {
    const fixes = [...new Set(this.all.map(({ fix }) => fix))];
    return fixes.length > 0 ? { fix: fixes.join('; ') } : undefined;
  }

  private get all(): DrainHold[] {
    return [...this.holds.values()];
  }

  private get patience(): number {
    return this.step.settings.linstorSettleTimeout * 1000;
  }

  private async ask(pods: Pod[]): Promise<Map<string, DrainHold>> {
    const view = ClusterView.of(this.step);
    // LINSTOR has no budget, and its controller may be among the evicted pods.
    const { systems } = await readStorage({ view, apiUse: { by: 'no one' } });
    return new Map(
      pods.flatMap((pod) =>
        systems.flatMap((system) => system.drainHold?.(pod) ?? []).map((hold) => [podId(pod), hold] as const),
      ),
    );
  }
}
