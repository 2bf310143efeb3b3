import type { Stack } from '@pulumi/pulumi/automation';
import type { PlanFlags, RollFlags } from '../../driver/cli/commands/planOptions';
import type { Caller } from '../../driver/rollout/common/request';
import type { Session } from '../../driver/rollout/common/run';
import { product } from './product';

const { readWholePlan } = product('build/driver/cli/commands/plan');
const { requestFrom } = product('build/driver/cli/commands/planOptions');
const { roll } = product('build/driver/rollout/commands/roll');

/** The flags of the command line, and what the caller does differently from a person who passes `--yes`. */
export type RollCall = RollFlags & Partial<Caller>;

const AGREES: Caller = {
  failedReleases: [],
  isScript: false,
  confirm: () => Promise.resolve(true),
  whyPaused: () => Promise.resolve(undefined),
  afterLastUpdate: () => Promise.resolve(),
};

/** `prox-ops roll`, with the request that the command makes of these flags. */
export function rollWith(session: Session, call: RollCall = {}): Promise<number> {
  return roll(session, requestFrom(session.stack, call), { ...AGREES, ...call });
}

/** The same for `prox-ops plan`. */
export function planWith(stack: Stack, flags: PlanFlags = {}): ReturnType<typeof readWholePlan> {
  return readWholePlan(stack, requestFrom(stack, flags));
}
