import { basename } from 'node:path';
import { isMap, isScalar, LineCounter, parseDocument } from 'yaml';
import { counted } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { PolicyMessage } from '../engine/policyPacks/policyFindings';
import { isUsersResource } from '../run/urn';
import { shownAction } from '../show/planView';
import { reasonsText } from '../show/reasons';
import { usersLossLines } from '../show/usersResources';
import type { PolicyReport } from './check';

/** Formats the report for the terminal. */
export function textReport(report: PolicyReport, lines: NodeLines): string {
  const groups = findingsByNode(report.findings).map(([node, findings]) => {
    const body = findings.map(
      ({ level, policy, message, description }) =>
        `  ${level === 'mandatory' ? 'violation' : 'note'}  ${policy}\n    ${message}\n    Why: ${description}`,
    );
    return [`${node}  (${nodeLocationText(lines, node)})`, ...body].join('\n');
  });
  return [
    ...groups,
    ...rolloutLines(report),
    ...usersLossLines(report.usersLosses ?? []),
    `${report.stack}: ${policySummary(report)}.${rolloutHint(report)}`,
  ].join('\n\n');
}

function rolloutLines({ rollout = [] }: PolicyReport): string[] {
  const lines = rollout.map((node) => `  ${node.name}: ${shownAction(node)} (${reasonsText(node)})`);
  return lines.length === 0 ? [] : [['The rollout changes these nodes:', ...lines].join('\n')];
}

export function rolloutHint({ passesAsRollout }: PolicyReport): string {
  return passesAsRollout ? `\nThe changes pass if a rollout makes them. To check that: ${proxOps('check --roll')}` : '';
}

export function nodeLocationText(lines: NodeLines, node: string): string {
  const { file, line } = lines(node);
  return node === OF_USER ? 'your program' : `${file}:${line}`;
}

const CLUSTER = 'the cluster';
const OF_USER = 'your own resources';

/** Groups findings or changes by node. Those of the whole cluster come first. */
export function byNode<T extends { node?: string | undefined; urn?: string | undefined }>(
  items: T[],
): [node: string, items: T[]][] {
  const rank = (node: string) => (node === CLUSTER ? '' : node);
  const groups = [...Map.groupBy(items, ({ node, urn }) => node ?? (urn && isUsersResource(urn) ? OF_USER : CLUSTER))];
  return groups.sort(([left], [right]) => rank(left).localeCompare(rank(right), 'en', { numeric: true }));
}

/** Like `byNode`, with mandatory findings first. */
export function findingsByNode(findings: PolicyMessage[]): [node: string, findings: PolicyMessage[]][] {
  return byNode([...findings].sort((left, right) => right.level.localeCompare(left.level)));
}

/** 2 violations, 1 note; 117 resources checked, 3 checks left for the update, which knows more values */
export function policySummary({ findings, postponed, resources }: PolicyReport): string {
  const mandatory = findings.filter(({ level }) => level === 'mandatory').length;
  const waiting =
    postponed.length === 0
      ? ''
      : `, ${counted(postponed.length, 'check')} left for the update, which knows more values`;
  return `${counted(mandatory, 'violation')}, ${counted(findings.length - mandatory, 'note')}; ${counted(resources, 'resource')} checked${waiting}`;
}

/** The name of the stack file, and the line of a node in it. Default: its first line. */
export type NodeLines = (node: string | undefined) => { file: string; line: number };

export function linesOf(path: string, text: string): NodeLines {
  const counter = new LineCounter();
  const found = parseDocument(text, { lineCounter: counter }).getIn(['config', 'prox-ops:nodes']);
  const nodes = new Map<string | undefined, number>();
  for (const { key } of isMap(found) ? found.items : [])
    if (isScalar(key) && key.range) nodes.set(String(key.value), counter.linePos(key.range[0]).line);
  return (node) => ({ file: basename(path), line: nodes.get(node) ?? 1 });
}
