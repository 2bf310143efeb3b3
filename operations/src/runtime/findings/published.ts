import { pick } from 'es-toolkit/object/pick';
import { differenceText, type NodeDifference } from './difference.js';
import type { Finding, FindingWith, WayOut, Ways } from './finding.js';

/* The forms of a finding in JSON. A field that is named here is a promise to scripts; any other field stays private. */

/** A finding in JSON, in the event log and for programs of users. */
export interface PublishedFinding extends Pick<
  Finding,
  'severity' | 'topic' | 'node' | 'object' | 'effect' | 'lost' | 'workload' | 'brokenNode' | 'ways' | 'next'
> {
  message?: string;
  expected: string;
  found: string;
  cause?: { kind: string; node?: string };
  /** The kind of problem, in kebab-case. It never changes, but a later release adds codes. Only findings of earlier releases have none. */
  code?: string;
  /** The text of `next`. It is never empty. */
  remedy: string;
  /** The text of `next`. Empty: `message` says everything. */
  advice?: string;
}

export function published(finding: Finding): PublishedFinding {
  const { code, severity, topic, node, object, expected = `no ${severity}`, found, message } = finding;
  const { effect, lost, workload, brokenNode, ways, next } = finding;
  const cause = finding.cause && pick(finding.cause, ['kind', 'node']);
  const optional = Object.entries({ code, node, message, effect, lost, workload, brokenNode, ways, next, cause });
  return {
    ...Object.fromEntries(optional.filter(([, value]) => value !== undefined)),
    ...{ severity, topic, object, expected, found: found || message },
    remedy: next?.text ?? 'nothing to do',
    advice: next?.text ?? '',
  };
}

/** In `causes` of `status`, `health` and `verify`. */
export type PublishedCause = NonNullable<Finding['cause']> & {
  code: string;
  object: string;
  message: string;
  way: WayOut;
};

export function publishedCause({
  code,
  object,
  message,
  next,
  cause,
}: FindingWith<'code' | 'next' | 'cause'>): PublishedCause {
  return {
    ...pick(cause, ['kind', 'layer', 'node', 'isDown', 'stopsApi', 'because']),
    code,
    object,
    message,
    way: next,
  };
}

/** In `problems` of a failed health check. */
export interface PublishedProblem {
  key: string;
  text: string;
  message: string;
  node?: string;
  remedy?: string;
}

export function publishedProblem(finding: Finding): PublishedProblem {
  const { object: key, message, found: text = message, acceptedAs: subject, brokenNode: curedBy, next } = finding;
  const more = { subject, curedBy, ...pick(finding, ['node', 'left', 'occasional', 'recovering', 'retry']) };
  return { key, text, message, ...(next && { remedy: next.text }), ...more };
}

/** In `differences` of `status`. Only a manual change has `message` and `ways`. */
export interface PublishedDifference extends Pick<NodeDifference, 'node' | 'of' | 'setting' | 'found' | 'wanted'> {
  text: string;
  message?: string;
  ways?: Ways;
}

/** A script begins with the first one, so the manual changes come first, in their order. */
export function publishedDifferences(
  edits: NodeDifference[],
  manualChanges: (FindingWith<'difference' | 'ways'> & { action?: string })[],
): PublishedDifference[] {
  const measured = (difference: NodeDifference): PublishedDifference => ({
    ...pick(difference, ['node', 'of', 'setting', 'found', 'wanted']),
    text: differenceText(difference),
  });
  const manual = manualChanges.map(({ difference, message, ways, action, cause }) => ({
    ...measured(difference),
    ...(difference.of === 'power' && { text: cause?.because ?? message }),
    ...{ message, ways, action, cause: cause && pick(cause, ['kind', 'node']) },
  }));
  return [...manual, ...edits.map(measured)];
}
