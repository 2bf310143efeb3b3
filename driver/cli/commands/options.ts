import { extname } from 'node:path';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../../config/schema';
import { CommandError } from '../../run/exit';
import { claimStack } from '../../engine/project/copies';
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

/** These make the cluster match the stack file, or prepare a shell for that. */
const APPLIES_STACK_FILE = /^(up|roll|reboot|rollback|rebuild|destroy|orphans|env|ci roll)$/;

export function projectFrom(options: CommonOptions): Project {
  const project = findProject(options.cwd ?? process.cwd(), options.stack);
  if (APPLIES_STACK_FILE.test(runContext().command?.name ?? '')) claimStack(project);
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
