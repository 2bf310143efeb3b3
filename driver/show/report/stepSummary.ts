import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { counted } from '@prox-ops/operations/runtime/words';
import type { LoggedEvent } from '../../run/events';
import { isSuccess } from '../../run/outcomes';
import type { RunLog } from '../../run/runLog';
import { duration } from '../../run/format';
import { changedReleases, shownOutcome } from '../direction';
import { parallelText } from '../text';
import { markdownTable, markdownText } from '../markdown';
import { reportOf, type NodeReport, type RunReport } from '../../run/runReport';

/** Events that change the summary. */
const RELEVANT: LoggedEvent['type'][] = [
  'run.started',
  'run.interrupted',
  'prepare.finished',
  'node.started',
  'rollback.started',
  'node.finished',
  'run.finished',
];

/**
 * Updates the GitHub step summary during the run, so that a cancelled or killed run has one as well. Keeps what the
 * step wrote before. Failures are only logged.
 */
export function keepStepSummary(log: RunLog, file: string): void {
  const before = existsSync(file) ? readFileSync(file, 'utf8') : '';
  let reported = false;
  log.listen((event) => {
    if (!RELEVANT.includes(event.type)) return;
    try {
      writeFileSync(file, `${before}${stepSummary(log.events)}\n`);
    } catch (error) {
      if (reported) return;
      reported = true;
      log.notice('step summary', `not written: ${(error as Error).message}`);
    }
  });
}

/** Formats a run as Markdown: progress, nodes, and how to continue if it stopped. */
export function stepSummary(events: readonly LoggedEvent[]): string {
  const report = reportOf(events);
  const rows = report.nodes.map((node) => [node.name, node.role, changedReleases(node), ...stateOf(node)]);
  return [
    `### ${markdownText(`${report.command}: ${report.stack}`)}`,
    '',
    `${headline(report)}${report.reason === undefined ? '' : ` Why: ${markdownText(report.reason)}.`}`,
    ...(rows.length === 0 ? [] : ['', markdownTable(['Node', 'Role', 'Release', '', 'Took', ''], rows).trimEnd()]),
    ...report.interrupted.map((message) => `\n${markdownText(message)}`),
    ...(report.message === undefined ? [] : [`\n${markdownText(report.message)}`]),
    '',
  ].join('\n');
}

function headline({ nodes, outcome, ms, exitCode, run, parallel }: RunReport): string {
  const finished = nodes.filter((node) => node.outcome !== 'not started' && node.outcome !== 'under way').length;
  const far = nodes.length === 0 ? '' : ` ${finished} of ${counted(nodes.length, 'node')},`;
  const state =
    outcome === 'cut off' ? 'under way' : `${outcome}${exitCode === undefined ? '' : `, exit code ${exitCode}`}`;
  return `**${state}**,${far} ${duration(ms)}, run \`${run}\`${parallelText(parallel)}.`;
}

const MARKS: Partial<Record<NodeReport['outcome'], string>> = { 'not started': '·', 'under way': '▶' };

function stateOf(node: NodeReport): string[] {
  const { outcome, ms, message = '' } = node;
  const mark = MARKS[outcome] ?? (isSuccess(outcome) ? '✅' : '❌');
  return [`${mark} ${shownOutcome(node)}`, outcome === 'not started' ? '' : duration(ms), message];
}
