import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { causeFindings, type Command } from '@prox-ops/operations/diagnosis/gates';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { ReadableStack } from '../../engine/state/directRead';
import { type Comparison, diagnoseCluster } from '../../plan/drift/compare';
import { CommandError } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import { preflightEvent, bySeverity } from '../../run/publishedFindings';
import { refusalText } from '../../show/findings';
import { stackConfig } from '../../stack/stackFile';
import { refuse } from './blockers';
import { StackView } from '../../engine/view';

/** Undefined without a cluster or its credentials. The command reports that itself, or rescues the cluster anyway. */
export async function diagnoseIfPossible(stack: ReadableStack): Promise<Comparison | undefined> {
  const view = new StackView(stack);
  const read = async (): Promise<Comparison | undefined> =>
    (await view.state()).isBuilt() ? diagnoseCluster(view) : undefined;
  return read().catch(onError([CommandError], () => undefined));
}

/**
 * Asks the gates before a command reads its nodes: it would wait for one that is down, and then fail without a cause.
 * @param names the nodes that it changes. Empty: those that are out of service. @throws Blocked.
 */
export async function refuseCauses(
  { stack, log }: { stack: ReadableStack; log: RunLog },
  command: Command,
  names: string[],
): Promise<void> {
  const { facts, causes = [] } = (await diagnoseIfPossible(stack)) ?? {};
  if (!facts || causes.length === 0) return;
  const out = facts.nodes.flatMap(({ member }) => (member.isOut ? member.name : []));
  const changes = (names.length > 0 ? names : out).map((name) => ({ name, isOut: out.includes(name) }));
  const findings = causeFindings(causes, {
    command,
    changes,
    settings: (await stackConfig(stack)).rollout,
    isResumed: changes.some(({ isOut }) => isOut),
    lacksApi: !('value' in facts.kubernetes),
  });
  report(log, findings);
  refuse(bySeverity(findings).blockers);
}

/** Shows the causes that nothing else has named. */
export function warnOfCauses(log: RunLog, causes: Diagnosed[] = [], named: Finding[] = []): void {
  report(log, causeFindings(causes, undefined, named));
}

/** For a run that has found nothing to change, and could not read the rollout lease. @returns why it cannot succeed. */
export function blockWithoutLease(log: RunLog, causes: Diagnosed[] = [], named: Finding[] = []): string {
  const blockers = causes.slice(0, 1).map((cause): Finding => ({ ...cause, severity: 'blocker' }));
  warnOfCauses(log, causes, [...blockers, ...named]);
  return [
    'It is not known whether an earlier run has left a node out of service, because the rollout lease could not be read.',
    blockers.length > 0 ? refusalText(blockers) : 'Try again when the Kubernetes API answers.',
  ].join('\n');
}

function report(log: RunLog, findings: Finding[]): void {
  if (findings.length > 0) log.emit(preflightEvent(findings));
}
