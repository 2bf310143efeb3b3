import type { CheckReport, HealthReport } from '@prox-ops/operations/checks/runner';
import { mismatchText } from '@prox-ops/operations/runtime/errors';
import { textTable } from './table';

const MARKS = { pass: '✓', fail: '✗', skipped: '-' } as const;

/** Formats the results of the checks as a table. @param how adds the source of each answer. */
export function checksText({ checks, summary }: HealthReport, how = false): string {
  const rows = checks.map(({ id, result, how: source }) => {
    return [MARKS[result.outcome], id, resultText(result), ...(how ? [source] : [])];
  });
  const table = textTable(['', 'check', 'found', ...(how ? ['source'] : [])], rows);
  return `${table}\n${summary}`;
}

function resultText(result: CheckReport['result']): string {
  if (result.outcome === 'fail') return mismatchText(result, 'check');
  return result.outcome === 'pass' ? result.found : `skipped: ${result.why}`;
}
