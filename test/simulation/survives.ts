import assert from 'node:assert/strict';
import type { Schedule } from './schedule';
import { simulate } from './simulate';

/** Fails with the story of a schedule that breaks a rule. */
export async function survives(schedule: Schedule, replay: string): Promise<void> {
  const { violations } = await simulate(schedule);
  if (violations.length === 0) return;
  const { story } = await simulate(schedule, true);
  assert.fail([...story, ...violations, replay].join('\n'));
}
