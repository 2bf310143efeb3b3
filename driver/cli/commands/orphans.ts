import { counted } from '@prox-ops/operations/runtime/words';
import type { StackConfig } from '../../../config/schema';
import { sayResult, warn } from '../../../tools/print';
import { confirmed } from '../ask';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { finishRemoval, interruptedRemoval, removeOrphans } from '../../features/orphans/remove';
import { surveyLeftovers } from '../../features/orphans/survey';
import { surveyText } from '../../features/orphans/view';
import { inSession } from '../inSession';
import { openWithConfig, type RunOptions } from './options';

export interface OrphansCommandOptions extends RunOptions {
  delete?: boolean;
  /** Shared storages that no other Proxmox cluster uses. */
  exclusive?: string[];
}

/** `prox-ops orphans`: lists leftovers of this stack that no VM uses; --delete deletes proven orphans. */
export async function orphansCommand(options: OrphansCommandOptions): Promise<ExitCode> {
  const { project, stack, view, config } = await openWithConfig(options);
  const exclusive = checkedStorages(options.exclusive, config);
  const surveyed = { stack, config, directory: project.directory, exclusive };
  const found = await surveyLeftovers(surveyed, await view.state());
  // With --delete and --json, standard output has only the events of the run.
  if (options.json === true && options.delete === true) warn(surveyText(found, new Date()));
  else sayResult(options, found, surveyText(found, new Date()));
  if (options.delete !== true) return ExitCode.ok;
  if (found.leftovers.some(({ verdict }) => verdict === 'unknown'))
    throw new Blocked(
      'The leftovers that are marked unknown could not be checked. Try again when every host and the cluster answer.',
    );
  const orphans = found.leftovers.filter(({ verdict }) => verdict === 'orphan');
  const interrupted = await interruptedRemoval(stack);
  if (orphans.length === 0 && interrupted === undefined) return ExitCode.ok;
  const { name } = config.cluster;
  const question = `Delete the ${counted(orphans.length, 'leftover')} marked orphan?`;
  if (!(await confirmed(question, name, options.yes))) return ExitCode.interrupted;
  return inSession({ project, stack, command: 'orphans', arguments: ['--delete'], options }, async (session) => {
    if (interrupted) await finishRemoval(surveyed, interrupted, session);
    for (const { kind, name: what, where, evidence } of orphans)
      session.log.progress(`will delete: ${kind} ${what} ${where}: ${evidence}`);
    return removeOrphans(surveyed, orphans, session);
  });
}

/** @throws CommandError for unknown storages: a misspelt name would look like a storage without orphans. */
function checkedStorages(exclusive: string[] = [], { proxmox }: StackConfig): string[] {
  const names = new Set(proxmox.hosts.flatMap(({ storages }) => storages));
  const unknown = exclusive.filter((name) => !names.has(name));
  if (unknown.length === 0) return exclusive;
  throw new CommandError(`--exclusive: expected storages (${[...names].join(', ')}), found ${unknown.join(', ')}.`);
}
