import { partition } from 'es-toolkit/array/partition';
import { uniqBy } from 'es-toolkit/array/uniqBy';
import { sentencesOf } from '@prox-ops/operations/cluster/check';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { PreflightEvent } from '../run/publishedFindings';
import { groupedBy, printable } from '../run/format';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';

/** A finding of a plan or of an event log. */
export interface ShownFinding extends Pick<
  Finding,
  'severity' | 'object' | 'expected' | 'found' | 'next' | 'effect' | 'workload'
> {
  code?: string;
  node?: string | undefined;
  message?: string;
  cause?: { kind: string };
  /** The next finding has the same way out, so it is printed only there. */
  sharesNextWay?: boolean;
}

/** The warnings of an event. */
export function loggedWarnings({ warnings }: PreflightEvent): ShownFinding[] {
  return warnings.map(({ remedy, advice = remedy, ...rest }) => ({ ...rest, next: person(advice) }));
}

/** Findings belong together if one rule has made them, and one way out ends them. Every output groups them here. */
function grouped<One extends ShownFinding>(findings: readonly One[]): One[][] {
  const keyOf = (finding: One): unknown[] => {
    const { severity, code, cause, next } = finding;
    // One step often ends several causes, so the diagnosis counts as one rule. Each node's own step keeps its place in the order.
    if (cause && next?.text) return [severity, next.text];
    return [severity, code, forAnyNode(next?.text || problemText(finding), finding)];
  };
  return [...groupedBy(findings, (finding) => JSON.stringify(keyOf(finding))).values()];
}

/** Each problem once, group by group, with the way out of its group. A problem of several nodes names the other nodes. */
export function byCause(findings: readonly ShownFinding[]): ShownFinding[] {
  return grouped(findings).flatMap((group) => {
    const next = person(sharedWayLines(group).join('\n'));
    const problems = [...groupedBy(group, (one) => forAnyNode(problemText(one), one)).values()];
    return problems.map((same, index) => ({
      ...same[0]!,
      message: messageForAll(same),
      next,
      sharesNextWay: index < problems.length - 1,
    }));
  });
}

/** @param same findings that differ only in their node. */
function messageForAll(same: ShownFinding[]): string {
  const first = problemText(same[0]!);
  const others = new Set(same.filter((one) => problemText(one) !== first).flatMap(({ node }) => node ?? []));
  return others.size > 0 ? `${first} The same applies to ${named([...others], Infinity)}.` : first;
}

/** A line without a full stop ends with something to paste, so each node keeps its own. */
function sharedWayLines(group: ShownFinding[]): string[] {
  const lines = group.flatMap((one) =>
    wayLines(one).map((line) => ({ line, key: line.endsWith('.') ? forAnyNode(line, one) : line })),
  );
  return uniqBy(lines, ({ key }) => key).map(({ line }) => line);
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
