import type { Stack } from '@pulumi/pulumi/automation';
import { abortRollout } from '../../rollout/methods/nodesInProgress';
import { refuseDrainedHost, tryReadLease } from '../../rollout/common/lease';
import { ExitCode } from '../../run/exit';
import { openStack } from '../../engine/project/project';
import { inSession, reconcileFirst } from '../inSession';
import { projectFrom, type RunOptions } from './options';
import type { RunSession } from '../../run/session';

/** `prox-ops abort [node]`: restores a node that was drained but not yet replaced. */
export async function abortCommand(node: string | undefined, options: RunOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const stack = await openStack(project);
  const named = node === undefined ? [] : [node];
  return inSession({ project, stack, command: 'abort', arguments: named, options }, (session) =>
    runAbort(stack, session, node, options),
  );
}

/** The part of the command that needs no project folder. */
export async function runAbort(
  stack: Stack,
  session: RunSession,
  node: string | undefined,
  options: { yes?: boolean },
): Promise<ExitCode> {
  // The situation is not recognised while the API servers are slow to answer.
  refuseDrainedHost(await tryReadLease(stack));
  await reconcileFirst(stack, { ...session, neededTemplates: [] }, options.yes);
  await abortRollout({ ...session, stack, policyPacks: [] }, node);
  return ExitCode.ok;
}
