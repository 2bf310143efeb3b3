import type { Stack } from '@pulumi/pulumi/automation';
import { say } from '../../../tools/print';
import type { EarlyBlockersListener, Request } from '../../rollout/common/request';
import type { RunSession } from '../../run/session';
import { secrets } from '../../run/secretFilter';
import { blockerLines } from '../../show/findings';
import { ownNode } from '../../rollout/guards/ownNode';
import { overrideSettings, settingsFrom } from '../../stack/settings';

/** The flags that `roll` and `plan` share. */
export interface PlanFlags extends Partial<
  Pick<Request, 'nodes' | 'role' | 'maxNodes' | 'replace' | 'strategy' | 'approveMajor' | 'parallel'>
> {
  onNode?: string;
  set?: string[];
}

export type RollFlags = PlanFlags & Partial<Pick<Request, 'suspendFlux' | 'unattended' | 'timeLimit'>>;

/** The only place that knows the defaults of the flags. It also gives the stack the settings of `--set`. */
export function requestFrom(stack: Stack, flags: RollFlags): Request {
  if (flags.set) overrideSettings(stack, settingsFrom(flags.set));
  const { replace, role, strategy, suspendFlux } = flags;
  const nodes = replace ?? flags.nodes;
  // In a pod, the environment has the name of its node.
  const onNode = flags.onNode ?? ownNode();
  return {
    ...(nodes && { nodes }),
    ...(role && { role }),
    ...(strategy && { strategy }),
    ...(suspendFlux && { suspendFlux }),
    ...(onNode !== undefined && { ownNode: onNode }),
    replace: replace ?? [],
    maxNodes: flags.maxNodes ?? Infinity,
    approveMajor: flags.approveMajor ?? false,
    parallel: flags.parallel ?? 1,
    unattended: flags.unattended ?? false,
    timeLimit: flags.timeLimit ?? Infinity,
  };
}

/** Only at a terminal, where someone waits for the plan. A log would only have these blockers twice. */
export function showingEarlyBlockers(
  { json }: { json?: boolean },
  aside: RunSession['aside'] = (act) => act(),
): EarlyBlockersListener | undefined {
  if (!process.stdout.isTTY || json === true) return undefined;
  return (blockers) => {
    const lines = blockerLines("Pulumi's preview is still running. So far, the rollout", secrets.clean(blockers));
    void aside(() => Promise.resolve(say(`${lines.join('\n')}\n\n`)));
  };
}
