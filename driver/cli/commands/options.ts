import { extname } from 'node:path';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { CommandError } from '../../run/exit';
import { requireOwnership } from '../../engine/project/copies';
import { findProject, openStack, type Project } from '../../engine/project/project';
import { StackView } from '../../engine/view';

/** Options of every command. */
export interface CommonOptions {
  cwd?: string;
  stack?: string;
  json?: boolean;
}

/** Options of commands that change something: audit log, metrics and summary. */
export interface RunOptions extends CommonOptions {
  /** Why the command is run, for the audit log. */
  reason?: string;
  /** File for Prometheus metrics, in the folder of a textfile collector. */
  metricsFile?: string;
  /** File for a copy of the closing summary. */
  summaryFile?: string;
  yes?: boolean;
}

/**
 * Only the folder that owns the stack may run these. `shutdown`, `start`, `pause` and `unlock` must work from wherever the
 * emergency finds the owner.
 */
const CHANGES_CLUSTER =
  /^(up|roll|reboot|abort|rollback|rebuild|destroy|catch-up|restore-disk|host \w+|secrets (rotate|accept|import)|ci (roll|stopped))$/;
/** These only with that option. */
const CHANGES_WITH: Record<string, string> = { orphans: 'delete', pause: 'clear' };

export function needsOwnership(command: string, options: object): boolean {
  const given = mapping(options);
  return (CHANGES_CLUSTER.test(command) && given['dryRun'] !== true) || given[CHANGES_WITH[command] ?? ''] === true;
}

export function projectFrom(options: CommonOptions & { unattended?: boolean; onlyInWindows?: boolean }): Project {
  const project = findProject(options.cwd ?? process.cwd(), options.stack);
  if (needsOwnership(runContext().command?.name ?? '', options))
    requireOwnership(project, options.unattended === true || options.onlyInWindows === true);
  return project;
}

export interface OpenedStack {
  project: Project;
  stack: Stack;
  config: StackConfig;
  /** The command's first pass. */
  view: StackView<Stack>;
}

export async function openWithConfig(options: CommonOptions): Promise<OpenedStack> {
  const project = projectFrom(options);
  const stack = await openStack(project);
  const view = new StackView(stack);
  return { project, stack, view, config: await view.config() };
}

/** The files of `--out`. Their extensions select the format. @throws CommandError for an unknown one. */
export function filesToWrite(files: string[] = [], formats: object): string[] {
  for (const file of files)
    if (!(extname(file) in formats))
      throw new CommandError(`--out: expected a file ending in ${Object.keys(formats).join(', ')}, found ${file}.`);
  return files;
}
