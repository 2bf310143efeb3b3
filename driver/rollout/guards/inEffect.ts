import { differenceText, type NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { aboutSetting, concerns } from '@prox-ops/operations/runtime/findings/subject';
import { type Difference, differencesOfKind } from '../../../config/planner/differences';
import { type Comparison, differencesIn } from '../../plan/drift/compare';
import { compareNow } from '../../plan/drift/compareNow';
import { unreadText } from '../../plan/drift/differenceText';
import { isUnapplied } from '../../plan/drift/manualChange';
import type { PlannedNode, Plan } from '../../plan/rollPlan';
import { waitingFor } from '../../run/activity';
import { messageOf } from '../../run/exit';
import type { Result } from '../common/outcome';
import type { Session } from '../common/run';
import { StackView } from '../../engine/view';
import { changesMembers } from '@prox-ops/operations/runtime/contract/nodeChange';

/**
 * Asks the machines at the end of a run, because an update can succeed without an effect. A machine that does not answer is
 * only named: it has passed its health checks. @returns why the run is not done; undefined if no planned change is missing.
 */
export async function whyNotDone(
  { stack, log }: Pick<Session, 'stack' | 'log'>,
  plan: Plan,
  onCompared: (found: Comparison) => void = () => undefined,
): Promise<string | undefined> {
  const { nodes } = plan;
  if (nodes.length === 0) return undefined;
  const unchecked = (why: string): undefined =>
    void log.notice('cluster', `${why} To check that the changes are in effect: ${proxOps('status')}`);
  const found = await waitingFor('Checking that the changes are in effect', () =>
    compareNow(new StackView(stack), 'all'),
  ).catch((error: unknown) => unchecked(`The nodes could not be compared with the stack file (${messageOf(error)}).`));
  if (!found) return undefined;
  onCompared(found);
  const unread = found.unread.filter((name) => nodes.some((node) => node.name === name));
  if (unread.length > 0) unchecked(unreadText(unread));
  for (const { node, difference, message, next } of found.manualChanges)
    if (difference.of === 'power') log.notice(node, `${message} ${next.text}`);
  const missing = differencesIn(found).filter((one) => nodes.some((node) => wasPlanned(one, node, plan)));
  if (missing.length === 0) return undefined;
  return [
    'These planned changes are not in effect, although every step has succeeded:',
    ...missing.map((one) => `  ${one.node}: ${differenceText(one)}`),
    `To see how to apply them: ${proxOps('status')}`,
  ].join('\n');
}

/** Undefined if everything that the stack file has is in effect. */
export function unappliedText(findings: Finding[]): string | undefined {
  const lines = findings.filter(isUnapplied).map(({ message }) => `  ${message}`);
  if (lines.length === 0) return undefined;
  const next = `To see how to apply them: ${proxOps('status')}`;
  return ['These settings of the stack file are not in effect:', ...lines, next].join('\n');
}

/** The result of a run without a failure. It is not done while a setting is only stored. */
export function unlessUnapplied(result: Result, findings: Finding[]): Result {
  const text = unappliedText(findings);
  if (text === undefined) return result;
  return { ...result, outcome: 'incomplete', message: [result.message, text].filter(Boolean).join('\n') };
}

/** A node may also differ in what this run has left alone, like a manual change. */
function wasPlanned(left: NodeDifference, { name, action, differences }: PlannedNode, plan: Plan): boolean {
  if (left.node !== name) return false;
  if (left.setting === 'node') return action !== undefined && changesMembers({ action });
  if (left.of === 'configuration') return differencesOfKind(differences, 'setting').length > 0 && wasShown(left, plan);
  return differences.some((difference) => isAbout(left, difference));
}

function wasShown({ node, setting }: NodeDifference, { differences, manualChanges }: Plan): boolean {
  if (manualChanges.some((one) => one.node === node && concerns(one, aboutSetting(setting)))) return false;
  return differences.some((one) => one.node === node && one.setting === setting);
}

function isAbout({ of, setting, found, wanted }: NodeDifference, difference: Difference): boolean {
  // Only the state is behind.
  if (found === wanted) return false;
  switch (difference.kind) {
    case 'talos':
    case 'kubernetes':
      return of === 'release' && wanted === difference.to;
    case 'schematic':
    case 'installer':
      return of === 'image';
    case 'vm':
      return of === 'hardware' && (difference.sizes ?? []).some((size) => size.of === setting);
    default:
      return false;
  }
}
