import assert from 'node:assert/strict';
import type { EngineLab } from './engine-lab';

/** Asserts that the safety monitor was armed and found no violation. @param since in milliseconds since the epoch. */
export async function assertInvariants(engine: EngineLab, since = 0): Promise<void> {
  const judgement = await engine.lab.monitor.judgement();
  const violated = judgement.invariants.flatMap(({ invariant, violations }) =>
    violations.filter(({ at }) => at >= since).map(({ what, evidence }) => ({ invariant, what, evidence })),
  );
  assert.deepEqual(violated, []);
  assert.ok(judgement.armed !== null, 'the monitor was not armed');
}
