import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type LifecycleStep, type NodeTarget } from '../../../operations/src/runtime/contract/contract';
import type { Finding } from '../../../operations/src/runtime/findings/finding';
import { expectStepError } from '../support/expectStepError';
import type { Run, World } from '../support/world';
import { storageOf } from '../support/view';

export const KEPT = { keepsDataDisk: true } as const;

/** Runs the steps of the node w1. */
export class NodeSteps {
  run: Run;

  constructor(
    private readonly world: World,
    public node: Partial<NodeTarget> = {},
  ) {
    this.run = world.run('run-1');
  }

  async leave(...steps: LifecycleStep[]): Promise<void> {
    const { world, run, node } = this;
    for (const step of steps) await world.clock.run(leave(step, world.inputs('w1', node), run.ctx, run.deps));
  }

  /** @returns the result of the last step. */
  async join(...steps: LifecycleStep[]): Promise<unknown> {
    const { world, run, node } = this;
    let result: unknown;
    for (const step of steps) result = await world.clock.run(join(step, world.inputs('w1', node), run.ctx, run.deps));
    return result;
  }

  /** The first run was killed. */
  nextRun(): void {
    this.world.proofs.set('run-1', true);
    this.run = this.world.run('run-2');
  }

  /** Asserts that the step fails because of what a storage system reports with this code. */
  async refuses(step: LifecycleStep, code: string, ...facts: RegExp[]): Promise<void> {
    const { message } = await expectStepError(this.leave(step), ...facts);
    assert.ok(message.includes(await this.textOf(code)), message);
  }

  /** Asserts that a storage system reports this code for the drained node. @returns what a step shows of it. */
  async textOf(code: string): Promise<string> {
    const { kubernetes, linstor, withoutLinstor } = this.world;
    const { node, settings } = this.world.inputs('w1');
    const { systems } = await storageOf(
      { kubernetes, ...(!withoutLinstor && { linstor }) },
      { by: 'plan', settings: { linstorGuardEnabled: true } },
    );
    const all: Partial<Finding & { temporary: true | undefined }>[] = systems.flatMap((system) => [
      ...(system.doubts?.(node, settings) ?? []),
      ...(system.faults?.({ node: 'w1', excused: [], kept: false, begun: false }) ?? []),
      ...(system.evacuation?.findings('w1', settings, false) ?? []),
      ...(system.obstacles?.('w1', { others: [], drained: true }) ?? []),
    ]);
    const one = all.find((other) => other.code === code);
    return (one?.temporary ? one.found : one?.message) ?? assert.fail(`no ${code} in ${JSON.stringify(all)}`);
  }
}
