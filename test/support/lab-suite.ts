import assert from 'node:assert/strict';
import { EngineLab, type EngineLabOptions } from './engine-lab';
import { findingsOf } from './run-events';

/** The fewest nodes with which the lab runs its workloads. */
export const SMALL = { nodes: ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2'], linstor: { placeCount: 1 } };

/** A lab for the tests of this suite. It can be handed on at once, and works from the first hook on. */
export function useLab(options: EngineLabOptions): EngineLab {
  const engine = Object.create(EngineLab.prototype) as EngineLab;
  const rollout = { healthPasses: 1, ...options.rollout };
  before(async () => void Object.assign(engine, await EngineLab.start({ ...options, rollout })));
  after(() => engine.lab && engine.close());
  return engine;
}

/** The same with a built cluster whose workloads run. @param prepare edits the stack file before the build. */
export function useCluster(options: EngineLabOptions, prepare?: (engine: EngineLab) => unknown): EngineLab {
  const engine = useLab(options);
  before(async () => {
    await prepare?.(engine);
    await engine.exits(0, 'up');
    await engine.lab.armed();
  });
  return engine;
}

/** Asserts that a plain preview finds nothing to change. */
export async function assertNoChange(engine: EngineLab, ...flags: string[]): Promise<void> {
  await engine.pulumiSucceeds('preview', '--expect-no-changes', ...flags);
}

/** Asserts that the preflight refuses a command with this code. @returns the findings as text, for their facts. */
export async function assertBlocked(engine: EngineLab, code: string, ...command: string[]): Promise<string> {
  const finished = await engine.proxOps(...command, '--json');
  const found = findingsOf(finished).filter((one) => one.severity === 'blocker' && one.code === code);
  assert.ok(finished.code === 2 && found.length > 0, `no ${code}, exit code ${finished.code}:\n${finished.output}`);
  return JSON.stringify(found);
}
