import { uniqBy } from 'es-toolkit/array/uniqBy';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { named } from '@prox-ops/operations/runtime/words';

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

/** Findings belong together if one rule has made them, and one way out ends them. Every output groups them here. */
export function grouped<One extends ShownFinding>(findings: readonly One[]): One[][] {
  const keyOf = (finding: One): unknown[] => {
    const { severity, code, cause, next } = finding;
    // One step often ends several causes, so the diagnosis counts as one rule. Each node's own step keeps its place in the order.
    if (cause && next?.text) return [severity, next.text];
    return [severity, code, forAnyNode(next?.text || problemText(finding), finding)];
  };
  return [...Map.groupBy(findings, (finding) => JSON.stringify(keyOf(finding))).values()];
}

/** Each problem once, group by group, with the way out of its group. A problem of several nodes names the other nodes. */
export function byCause(findings: readonly ShownFinding[]): ShownFinding[] {
  return grouped(findings).flatMap((group) => {
    const next = person(sharedWayLines(group).join('\n'));
    const problems = [...Map.groupBy(group, (one) => forAnyNode(problemText(one), one)).values()];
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
export function sharedWayLines(group: ShownFinding[]): string[] {
  const lines = group.flatMap((one) =>
    wayLines(one).map((line) => ({ line, key: line.endsWith('.') ? forAnyNode(line, one) : line })),
  );
  return uniqBy(lines, ({ key }) => key).map(({ line }) => line);
}

export function wayLines({ next }: ShownFinding): string[] {
  return next?.text.split('\n').filter(Boolean) ?? [];
}

function forAnyNode(text: string, { node }: ShownFinding): string {
  return text.replaceAll(/[\w-]+(\.[\w-]+)*/g, (word) => (word === node ? 'NODE' : word));
}

/** The findings in the event log of an earlier release have no sentence. */
export function problemText(finding: ShownFinding): string {
  const { node, object, message, expected, found } = finding;
  return message ?? `${node === undefined ? '' : `${node}: `}${object}: expected ${expected}; found ${found}`;
}
