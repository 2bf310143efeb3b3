import { partition } from 'es-toolkit/array/partition';
import { sentencesOf } from '@prox-ops/operations/cluster/check';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { counted } from '@prox-ops/operations/runtime/words';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { PreflightEvent } from '../run/publishedFindings';
import { byCause, grouped, problemText, sharedWayLines, type ShownFinding, wayLines } from '../run/findingGroups';
import { printable } from '../run/format';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';

/** The warnings of an event. */
export function loggedWarnings({ warnings }: PreflightEvent): ShownFinding[] {
  return warnings.map(({ remedy, advice = remedy, ...rest }) => ({ ...rest, next: person(advice) }));
}

/** The consequence and its cause, and below it what to do. */
export function findingLines(finding: ShownFinding): string[] {
  const mark = finding.severity === 'blocker' ? '✗' : '!';
  const way = finding.sharesNextWay ? [] : wayLines(finding);
  return [`  ${mark} ${problemText(finding)}`, ...way.map((line) => `    ${line}`)].map(printable);
}

/** `2 warnings:` and their lines. Empty without warnings. */
export function warningLines(warnings: readonly ShownFinding[]): string[] {
  const causes = byCause(warnings);
  return causes.length === 0 ? [] : [`${counted(causes.length, 'warning')}:`, ...causes.flatMap(findingLines)];
}

/** @param what is blocked, as the subject of a sentence. */
export function blockerLines(what: string, blockers: readonly ShownFinding[]): string[] {
  const causes = byCause(blockers);
  return [`${what} is blocked by ${counted(causes.length, 'problem')}:`, ...causes.flatMap(findingLines)];
}

/** The error of a command that stops before its first change. */
export function refusalText(blockers: readonly ShownFinding[]): string {
  return blockerLines('The command', blockers).join('\n');
}

/** `preflight: no blockers, 4 warnings` */
export function preflightLine(found: Record<'blockers' | 'warnings', readonly ShownFinding[]>): string {
  const count = (findings: readonly ShownFinding[], what: string): string =>
    findings.length === 0 ? `no ${what}s` : counted(byCause(findings).length, what);
  return `preflight: ${count(found.blockers, 'blocker')}, ${count(found.warnings, 'warning')}`;
}

/** A run may plan several times. @returns a filter that lets each warning through once. */
export function onlyOnce(): (finding: ShownFinding) => boolean {
  const shown = new Set<string>();
  return (finding) => !shown.has(problemText(finding)) && Boolean(shown.add(problemText(finding)));
}

/** The problems of a health check, each group with its way out below it. Long lists are cut. */
export function problemLines(problems: readonly Finding[]): string[] {
  const [withWay, others] = partition(problems, ({ next }) => next !== undefined);
  return [
    ...sentencesOf(others),
    ...grouped(withWay).flatMap((group) => [...sentencesOf(group), ...sharedWayLines(group)]),
  ];
}

/** What is wrong, in the order in which it is put right. Several nodes on one host may have the same cause. */
export function causeLines(causes: readonly Diagnosed[]): string[] {
  return grouped(causes).flatMap((same) =>
    `${[...new Set(same.map(({ message }) => message))].join(' ')} ${same[0]!.next.text}`.split('\n').map(printable),
  );
}
