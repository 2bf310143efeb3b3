import { withUnjudged } from '@prox-ops/operations/migrations/fields';
import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/replaceFile';
import { sayResult } from '../../../tools/print';
import { checkStack, isBlocked, type PolicyReport } from '../../policyCheck/check';
import { markdownReport } from '../../policyCheck/markdown';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks';
import { sarifReport } from '../../policyCheck/sarif';
import { type NodeLines, linesOf, textReport } from '../../policyCheck/text';
import { ExitCode } from '../../run/exit';
import { openStack } from '../../engine/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { addSummary } from '../../features/automation/ci/job';
import { type CommonOptions, filesToWrite, projectFrom } from './options';

export interface CheckCommandOptions extends CommonOptions, PolicyOptions {
  /** Check the changes as a rollout makes them, one node at a time. */
  roll?: boolean;
  /** Files to write. The file extension selects the format. */
  out?: string[];
}

const FORMATS: Record<string, (report: PolicyReport, lines: NodeLines) => string> = {
  '.json': (report) => `${JSON.stringify(withUnjudged(report), null, 2)}\n`,
  '.sarif': (report, lines) => `${JSON.stringify(sarifReport(report, lines), null, 2)}\n`,
  '.md': markdownReport,
  '.txt': (report, lines) => `${textReport(report, lines)}\n`,
};

/** `prox-ops check`: runs all policies on the pending changes. Changes nothing. */
export async function checkCommand(options: CheckCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  const files = filesToWrite(options.out, FORMATS);
  const stack = await openStack(project, true);
  if (options.roll === true) await previewRollbacks(project, stack);
  const report = await checkStack(stack, packsFor(options), options.roll === true);
  const lines = linesOf(project.stackFile, await readFile(project.stackFile, 'utf8'));
  for (const file of files) replaceFile(file, FORMATS[extname(file)]?.(report, lines) ?? '');
  addSummary(markdownReport(report, lines));
  sayResult(options, withUnjudged(report), textReport(report, lines));
  return isBlocked(report) ? ExitCode.blocked : ExitCode.ok;
}
