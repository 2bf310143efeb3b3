import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { say, warn } from '../../../tools/print';
import type { REPORT_FORMATS } from '../../run/choices';
import { messageOf } from '../../run/exit';
import type { LoggedEvent } from '../../run/events';
import { runEvents, runIds } from '../../run/eventLog';
import { htmlReport } from '../../show/report/html';
import { reportOf, type RunReport } from '../../run/runReport';
import { metricsText } from '../../show/report/prometheus';
import { actorText, runReportText } from '../../show/report/table';
import { duration } from '../../run/format';
import { shortStackName } from '../../engine/project/stackName';
import { findDirectory } from '../../engine/project/project';
import type { CommonOptions } from './options';
import { textTable } from '../../show/table';

export interface ReportCommandOptions extends CommonOptions {
  format: (typeof REPORT_FORMATS)[number];
  output?: string;
  list?: boolean;
}

const FORMATS: Record<ReportCommandOptions['format'], (events: LoggedEvent[]) => string> = {
  text: (events) => `${runReportText(reportOf(events))}\n`,
  json: (events) => `${JSON.stringify(reportOf(events), null, 2)}\n`,
  html: (events) => htmlReport(reportOf(events), events),
  prometheus: (events) => metricsText(reportOf(events)),
};

/** `prox-ops report [RUN]`: shows a run from its event log, also one that was killed or is still running. */
export async function reportCommand(run: string | undefined, options: ReportCommandOptions): Promise<void> {
  const project = findDirectory(options.cwd ?? process.cwd());
  // `--json` works as in every other command.
  const format = options.json === true ? 'json' : options.format;
  const text = options.list
    ? await listText(project, options.stack && shortStackName(options.stack), format)
    : FORMATS[format](await runEvents(project, run));
  if (options.output === undefined && format === 'text') say(text);
  else if (options.output === undefined) process.stdout.write(text);
  else replaceFile(options.output, text, { mode: format === 'prometheus' && !options.list ? 0o644 : 0o600 });
}

async function listText(project: string, stack: string | undefined, format: string): Promise<string> {
  const logs = await Promise.all((await runIds(project)).map((id) => runEvents(project, id).catch(skipped)));
  const reports = logs.filter((events) => events.length > 0).map(reportOf);
  const chosen = reports.filter((report) => stack === undefined || report.stack === stack);
  return `${format === 'json' ? JSON.stringify(chosen.map(summary), null, 2) : listTable(chosen)}\n`;
}

/** One damaged log must not hide the other runs. */
function skipped(error: unknown): LoggedEvent[] {
  warn(`One run is left out of the list: ${messageOf(error)}`);
  return [];
}

function summary({ nodes, ...run }: RunReport): object {
  return { ...run, nodes: nodes.map(({ name, outcome }) => ({ name, outcome })) };
}

function listTable(reports: RunReport[]): string {
  const rows = reports.map(({ run, stack, command, actor, nodes, outcome, exitCode, ms, reason }) => {
    const who = actor === undefined ? '' : actorText(actor);
    return [run, stack, command, who, nodes.length, outcome, exitCode ?? '', duration(ms), reason ?? ''];
  });
  return textTable(['run', 'stack', 'command', 'who', 'nodes', 'outcome', 'exit', 'took', 'why'], rows);
}
