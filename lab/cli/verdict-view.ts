import { styleText } from 'node:util';
import type { Judgement, Verdict, Violation } from '../monitor/index.js';
import { EXIT } from '../daemon/errors.js';
import { table } from './table.js';

/** The monitor's verdicts as text: a table, then each violation with its time and evidence. */
export function judgementText(judgement: Judgement): string {
  const rows = judgement.invariants.map((verdict) => [verdict.invariant, outcome(verdict), verdict.says]);
  const violated = judgement.invariants.flatMap(({ invariant, violations }) =>
    violations.map((violation) => violationText(invariant, violation)),
  );
  return [table(['', 'VERDICT', 'INVARIANT'], rows), ...violated].join('\n\n');
}

/** 0 only when every invariant was checked and holds. */
export function judgementExitCode({ holds, complete }: Judgement): number {
  if (!holds) return EXIT.failed;
  return complete ? EXIT.done : EXIT.unproven;
}

function outcome({ holds, unwatched, violations }: Verdict): string {
  if (!holds) return styleText('red', `violated ${violations.length}x`);
  return unwatched === undefined ? styleText('green', 'holds') : styleText('yellow', `not checked: ${unwatched}`);
}

function violationText(invariant: string, { at, seq, what, evidence }: Violation): string {
  const head = `${styleText('red', invariant)} ${new Date(at).toISOString()} (event ${seq}): ${what}`;
  return `${head}\n${JSON.stringify(evidence, undefined, 2).replaceAll(/^/gm, '    ')}`;
}
