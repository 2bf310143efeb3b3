import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { say } from '../../../tools/print';
import { requireTerminal, askIn } from '../ask';
import { RunBackups } from '../../features/backup/automatic';
import { forgetFailures, isTemporaryRun, withMemory } from '../../features/backup/runMemory';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks/policyPacks';
import { CommandError, ExitCode } from '../../run/exit';
import { refuseOwnNode } from '../../rollout/guards/ownNode';
import { forgetKeptSlot, PlannedFiles } from '../../features/automation/applied/plannedFiles';
import { inSession, reconcileFirst } from '../inSession';
import { rollBackOnRequest } from '../../rollout/commands/requestedRollback';
import { setNodeSlot, stackConfig, stackFileOf } from '../../stack/stackFile';
import { openWithConfig, type RunOptions } from './options';

/** `prox-ops rollback NODE`: gives a node the release of the other slot and keeps it there. */
export async function rollbackCommand(
  node: string,
  options: RunOptions & PolicyOptions & { clear?: boolean },
): Promise<ExitCode> {
  const { project, stack, config } = await openWithConfig(options);
  if (!config.nodes[node])
    throw new CommandError(`The stack file has no node ${node}. It has ${Object.keys(config.nodes).join(', ')}.`);
  if (options.clear === true) {
    await forgetFailures(project, node);
    await forgetKeptSlot(project, node);
    await setNodeSlot(stackFileOf(stack), node, undefined);
    say(`${node} follows the active release again. To see what that changes: ${proxOps('plan')}`);
    return ExitCode.ok;
  }
  refuseOwnNode(node, 'rollback');
  requireTerminal(options.yes);
  return inSession({ project, stack, command: 'rollback', arguments: [node], options }, async (session) => {
    const files = await PlannedFiles.read(project);
    const run = { stack, ...session, policyPacks: packsFor(options, session.log) };
    await reconcileFirst(stack, { ...session, neededTemplates: [] }, options.yes);
    const rollBack = () => rollBackOnRequest(run, node, askIn(session, options.yes));
    const exitCode = await withMemory({ project, log: session.log, isTemporary: isTemporaryRun() }, rollBack);
    if (!isTemporaryRun() && session.log.events.some(({ type }) => type === 'node.started'))
      await files.recordRollbacks(await stackConfig(stack));
    if (exitCode === ExitCode.ok) await new RunBackups(project, stack, session.log).after();
    return exitCode;
  });
}
