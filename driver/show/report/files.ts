import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import type { RunLog } from '../../run/runLog';
import { htmlReport } from './html';
import { reportOf, type ReportFiles } from '../../run/runReport';
import { closingText } from './table';
import { metricsText } from './prometheus';

/** Additional files that the user asked for. */
export interface WantedFiles {
  metricsFile?: string;
  summaryFile?: string;
}

/** Writes the reports of a run. Failures are only logged. */
export function writeReports(log: RunLog, { metricsFile, summaryFile }: WantedFiles = {}): ReportFiles {
  const files: ReportFiles = { log: log.file };
  if (log.events.length === 0) return files;
  const report = reportOf(log.events);
  const write = (subject: string, file: string, text: () => string, mode: number): boolean => {
    try {
      replaceFile(file, text(), { mode });
      return true;
    } catch (error) {
      log.notice(subject, `not written: ${(error as Error).message}`);
      return false;
    }
  };
  // Readable for everyone: the textfile collector runs as another user. Metrics only have names and times.
  if (metricsFile !== undefined) write('metrics', metricsFile, () => metricsText(report), 0o644);
  if (summaryFile !== undefined) write('summary', summaryFile, () => closingText(log.events, files), 0o644);
  if (report.nodes.length === 0) return files;
  const json = log.file.replace(/jsonl$/, 'json');
  const html = log.file.replace(/jsonl$/, 'html');
  if (write('JSON report', json, () => `${JSON.stringify(report, null, 2)}\n`, 0o600)) files.json = json;
  if (write('HTML report', html, () => htmlReport(report, log.events), 0o600)) files.html = html;
  return files;
}
