import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { sayResult } from '../../../tools/print';
import { checkStack, isBlocked, type PolicyReport, type RolloutPlanner } from '../../policyCheck/check';
import { reportJson } from '../../policyCheck/json';
import { markdownReport } from '../../policyCheck/markdown';
import { packsFor, type PolicyOptions } from '../../engine/policyPacks/policyPacks';
import { sarifReport } from '../../policyCheck/sarif';
import { type NodeLines, linesOf, textReport } from '../../policyCheck/text';
import { ExitCode } from '../../run/exit';
import { openStack } from '../../engine/project/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { addSummary } from '../../features/automation/ci/job';
import { readRolloutContext } from '../../plan/rolloutContext';
import { planAsRoll } from '../../rollout/commands/previewAsRoll';
import { requestFrom } from './planOptions';
import { type CommonOptions, filesToWrite, projectFrom } from './options';
import { StackView } from '../../engine/view';

export interface CheckCommandOptions extends CommonOptions, PolicyOptions {
  /** Check the changes as a rollout makes them, one node at a time. */
  roll?: boolean;
  /** Files to write. The file extension selects the format. */
  out?: string[];
}

const FORMATS: Record<string, (report: PolicyReport, lines: NodeLines) => string> = {
  '.json': (report) => `${JSON.stringify(reportJson(report), null, 2)}\n`,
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
  const view = new StackView(stack);
  const report = await checkStack(view, packsFor(options), options.roll === true ? plannerOf(view) : undefined);
  const lines = linesOf(project.stackFile, await readFile(project.stackFile, 'utf8'));
  for (const file of files) replaceFile(file, FORMATS[extname(file)]?.(report, lines) ?? '');
  addSummary(markdownReport(report, lines));
  sayResult(options, reportJson(report), textReport(report, lines));
  return isBlocked(report) ? ExitCode.blocked : ExitCode.ok;
}

/** Plans as `prox-ops plan` does without flags. */
function plannerOf(view: StackView<Stack>): RolloutPlanner {
  const { stack } = view;
  return async (previewed) => {
    const cluster = await readRolloutContext(view);
    return planAsRoll(stack, previewed, cluster, requestFrom(stack, {}));
  };
}
