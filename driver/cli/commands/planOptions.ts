import type { Stack } from '@pulumi/pulumi/automation';
import type { PlanOptions } from '../../../config/planner/planner';
import { say } from '../../../tools/print';
import type { EarlyOptions } from '../../plan/earlyBlockers';
import type { RunSession } from '../../run/session';
import { secrets } from '../../run/secretFilter';
import { blockerLines } from '../../show/findings';
import { ownNode } from '../../rollout/guards/ownNode';
import { overrideSettings, settingsFrom } from '../../stack/settings';

/** The flags that `roll` and `plan` share. */
export interface PlanFlags extends Omit<PlanOptions, 'ownNode'> {
  /** Replace only these nodes, even if they are up to date. */
  replace?: string[];
  /** Replace up to this many workers at once; default 1. */
  parallel?: number;
  onNode?: string;
  set?: string[];
}

/** Gives the stack the settings of `--set`. @returns the flags with the options of the planner. */
export function withPlanOptions<Flags extends PlanFlags>(stack: Stack, flags: Flags): Flags & PlanOptions {
  if (flags.set) overrideSettings(stack, settingsFrom(flags.set));
  // In a pod, the environment has the name of its node.
  return { ...flags, ownNode: flags.onNode ?? ownNode(), ...(flags.replace && { nodes: flags.replace }) };
}

/** Only at a terminal, where someone waits for the plan. A log would only have these blockers twice. */
export function showingEarlyBlockers(
  { json }: { json?: boolean },
  aside: RunSession['aside'] = (act) => act(),
): EarlyOptions {
  if (!process.stdout.isTTY || json === true) return {};
  return {
    onEarlyBlockers: (blockers) => {
      const lines = blockerLines("Pulumi's preview is still running. So far, the rollout", secrets.clean(blockers));
      void aside(() => Promise.resolve(say(`${lines.join('\n')}\n\n`)));
    },
  };
}
