import type { CheckReport, HealthReport } from '@prox-ops/operations/checks/runner';
import { mismatchText } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { printable } from '../run/format';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { causeLines, problemLines, warningLines } from './findings';
import { signLines } from './signs';
import type { SystemSign } from '../run/results';

const MARKS = { pass: '✓', fail: '✗', skipped: '-' } as const;

/** One line for each check, and one for each further problem. @param how adds the source of each failure. */
export function checksText(
  report: HealthReport & {
    node?: string;
    causes?: Diagnosed[];
    signs?: SystemSign[];
    lacksApi?: true;
    warnings?: Finding[];
  },
  how = false,
): string {
  const { checks, node, summary, message, reasons = [], causes = [], signs = [], warnings = [] } = report;
  const width = Math.max(0, ...checks.map(({ id }) => id.length)) + 4;
  const lines = (report.lacksApi ? [] : checks).flatMap(({ id, result, how: source }) =>
    [...resultLines(result), ...(how && result.outcome === 'fail' ? [`Source: ${source}`] : [])].map((line, index) =>
      printable((index === 0 ? `${MARKS[result.outcome]} ${id}` : '').padEnd(width) + line),
    ),
  );
  const total = message === undefined ? summary : `${node === undefined ? '' : `${node}: `}${message}`;
  const sections = [lines, warningLines(warnings)].flatMap((part) => (part.length > 0 ? [...part, ''] : []));
  return [...sections, total, ...reasons.map(printable), ...causeLines(causes), ...signLines(signs)]
    .join('\n')
    .trimStart();
}

function resultLines(result: CheckReport['result']): string[] {
  if (result.outcome === 'pass') return [result.found];
  if (result.outcome === 'skipped') return [`skipped: ${result.why}`];
  const { problems = [] } = result;
  if (problems.length === 0) return [mismatchText(result, 'check')];
  return problemLines(problems);
}
