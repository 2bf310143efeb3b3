import type { Stack } from '@pulumi/pulumi/automation';
import { requireTerminal, askIn } from '../ask';
import type { ExitCode } from '../../run/exit';
import { nodeInputs, runningNode } from '../../rollout/node/runningNode';
import { refuseOwnNode } from '../../rollout/guards/ownNode';
import { type RebootOptions, rebootNode } from '../../rollout/commands/reboot';
import { inSession, reconcileFirst } from '../inSession';
import { type RunOptions, projectFrom } from './options';
import type { RunSession } from '../../run/session';
import { openStack } from '../../engine/project/project';
import { overrideSettings, settingsFrom } from '../../stack/settings';

export interface RebootCommandOptions extends RunOptions, RebootOptions {
  set?: string[];
}

/** `prox-ops reboot NODE`: drains and reboots a node through Talos, with the same guards as a replacement. */
export async function rebootCommand(name: string, options: RebootCommandOptions): Promise<ExitCode> {
  refuseOwnNode(name, 'reboot');
  const project = projectFrom(options);
  const stack = await openStack(project);
  if (options.set) overrideSettings(stack, settingsFrom(options.set));
  // Refuses an unknown name.
  await nodeInputs(stack, name);
  requireTerminal(options.yes);
  return inSession({ project, stack, command: 'reboot', arguments: [name], options }, (session) =>
    runReboot(stack, session, name, options),
  );
}

/** The part of the command that needs no project folder. */
export async function runReboot(
  stack: Stack,
  session: RunSession,
  name: string,
  options: RebootOptions & { yes?: boolean },
): Promise<ExitCode> {
  // Refuses a node that cannot be rebooted, before the state is corrected.
  await runningNode(stack, name);
  await reconcileFirst(stack, session, options.yes);
  // The state now has the host to which the VM may have been migrated.
  return rebootNode(
    { ...session, stack, policyPacks: [] },
    await runningNode(stack, name),
    options,
    askIn(session, options.yes),
  );
}
