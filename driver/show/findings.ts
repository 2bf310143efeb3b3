import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { PreflightEvent } from '../run/publishedFindings';
import { groupedBy, printable } from '../run/format';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';

/** A finding of a plan or of an event log. */
export type ShownFinding = Pick<
  Finding,
  'severity' | 'object' | 'expected' | 'found' | 'next' | 'effect' | 'workload'
> & { code?: string; node?: string | undefined; message?: string };

/** The warnings of an event. */
export function loggedWarnings({ warnings }: PreflightEvent): ShownFinding[] {
  return warnings.map(({ remedy, advice = remedy, ...rest }) => ({ ...rest, next: person(advice) }));
}

/** Each cause once. Findings that differ only in their node become one, whose message names the other nodes. */
export function byCause(findings: readonly ShownFinding[]): ShownFinding[] {
  const groups = groupedBy(findings, (one) => `${one.severity} ${forAnyNode(problemText(one), one)}`);
  return [...groups.values()].map((same) => {
    const first = same[0]!;
    const others = same.filter((one) => problemText(one) !== problemText(first)).flatMap(({ node }) => node ?? []);
    const also = others.length > 0 ? ` The same applies to ${named([...new Set(others)], Infinity)}.` : '';
    // A line without a full stop ends with something to paste, so each node keeps its own.
    const lines = same.flatMap((one) =>
      wayLines(one).map((line) => ({ line, key: line.endsWith('.') ? forAnyNode(line, one) : line })),
    );
    const text = [...groupedBy(lines, ({ key }) => key).values()].map((alike) => alike[0]!.line).join('\n');
    return { ...first, message: `${problemText(first)}${also}`, next: person(text) };
  });
}

function wayLines({ next }: ShownFinding): string[] {
  return next?.text.split('\n').filter(Boolean) ?? [];
}

function forAnyNode(text: string, { node }: ShownFinding): string {
  return text.replaceAll(/[\w-]+(\.[\w-]+)*/g, (word) => (word === node ? 'NODE' : word));
}

/** The findings in the event log of an earlier release have no sentence. */
function problemText(finding: ShownFinding): string {
  const { node, object, message, expected, found } = finding;
  return message ?? `${node === undefined ? '' : `${node}: `}${object}: expected ${expected}; found ${found}`;
}

/** The consequence and its cause, and below it what to do. */
export function findingLines(finding: ShownFinding): string[] {
  const mark = finding.severity === 'blocker' ? '✗' : '!';
  return [`  ${mark} ${problemText(finding)}`, ...wayLines(finding).map((line) => `    ${line}`)].map(printable);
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

/** What is wrong, in the order in which it is put right. Several nodes on one host may have the same cause. */
export function causeLines(causes: readonly Diagnosed[]): string[] {
  const alike = groupedBy(causes, ({ next }) => next.text);
  return [...alike].flatMap(([way, same]) =>
    `${[...new Set(same.map(({ message }) => message))].join(' ')} ${way}`.split('\n').map(printable),
  );
}
