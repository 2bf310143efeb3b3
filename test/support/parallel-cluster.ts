import assert from 'node:assert/strict';
import { loosenBudgets } from './loose-budgets';
import { EngineLab } from './engine-lab';
import { release, talosVersions } from './engine-cluster';

const CONTROL_PLANES = ['k8s-ctrl-1'];
/** On four hosts, so some share a host and its template. */
export const WORKERS = ['k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5', 'k8s-work-6', 'k8s-work-11'];
/** Patch number of the first release. Each rollout uses the next one, so every node has to be replaced. */
const FIRST_PATCH = 4;

export interface PlannedBatches {
  parallel?: number;
  batches?: { nodes: string[]; alone?: string }[];
}

/** A cluster with six workers and PodDisruptionBudgets that let two of them be replaced at once. */
export class ParallelCluster {
  private rolled = 0;
  /** The active Talos release. */
  private target = '';

  private constructor(readonly engine: EngineLab) {}

  static async start(base: number, rollout: Record<string, unknown> = {}): Promise<ParallelCluster> {
    const settings = { healthPasses: 1, strategy: 'replace', ...rollout };
    const engine = await EngineLab.start({ base, nodes: [...CONTROL_PLANES, ...WORKERS], rollout: settings });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
    await loosenBudgets(engine);
    return new ParallelCluster(engine);
  }

  /** Activates a release that no node runs yet. The previous one stays in the other slot. */
  async nextRelease(): Promise<string> {
    this.target = `v1.12.${FIRST_PATCH + this.rolled++}`;
    await release(this.engine, this.target);
    return this.target;
  }

  async plan(...args: string[]): Promise<PlannedBatches> {
    const plan = await this.engine.proxOps('plan', '--json', ...args);
    assert.equal(plan.code, 0, plan.output);
    return JSON.parse(plan.stdout) as PlannedBatches;
  }

  /** Two stale workers that can be replaced in one batch now, and the active release. */
  async pair(): Promise<{ pair: [string, string]; target: string }> {
    for (let attempt = 0; attempt < 3; attempt++) {
      if (this.target === '') await this.nextRelease();
      const stale = this.stale();
      const { batches = [] } = stale.length < 2 ? {} : await this.plan('--parallel', '2', '--nodes', ...stale);
      const two = batches.find(({ nodes }) => nodes.length === 2)?.nodes;
      if (two) return { pair: two as [string, string], target: this.target };
      await this.rollStale();
      await this.nextRelease();
    }
    assert.fail('expected two workers that can be replaced in one batch, found none');
  }

  private stale(): string[] {
    const running = talosVersions(this.engine);
    return WORKERS.filter((name) => running[name] !== this.target);
  }

  /** A node that skips a release cannot be rolled back: its release is in neither slot. */
  private async rollStale(): Promise<void> {
    const stale = this.stale();
    if (stale.length === 0) return;
    const roll = await this.engine.proxOps('roll', '--yes', '--nodes', ...stale);
    assert.equal(roll.code, 0, roll.output);
  }
}
