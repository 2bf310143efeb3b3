import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { forSameNodes, proxOps } from '@prox-ops/operations/runtime/remedy';
import type { StackConfig } from '../../../config/schema';
import { CONFIGURATION_TYPE, readState } from '../../engine/state';
import { machineReport } from '../../plan/machines/report';
import { preflightReport, type PreflightReport } from '../../plan/preflightReport';
import { missingPrivileges, neededPrivileges, readTokenAccess } from '../../plan/privileges';
import { readRolloutContext, type RolloutContext } from '../../plan/rolloutContext';
import type { MachineDifference, RollPlan } from '../../plan/rollPlan';
import { failureFindings } from '../../plan/failures';
import { Blocked, type CommandError } from '../../run/exit';
import { preflightEvent } from '../../run/publishedFindings';
import type { ChangeOptions } from '../common/update';
import { refusalText } from '../../show/findings';
import { hasProxmox } from '../../../config/nodes/metal';
import { proxmoxCause } from '@prox-ops/operations/diagnosis/causes';
import { unknownOf } from '@prox-ops/operations/runtime/read';

/**
 * Checks and logs what the plan will meet, before anything is changed.
 * @returns why the roll must not begin, undefined when it may, and how long each replacement is expected to take. A
 * held stack lock does not block: the roll waits for it, and names its holder when it gives up.
 */
export async function findBlockers(
  { log, stack }: ChangeOptions,
  plan: Pick<RollPlan, 'nodes' | 'prepare' | 'remaining' | 'refused' | 'byHand'>,
  context: RolloutContext,
): Promise<{ blocked?: string } & Pick<PreflightReport, 'expected' | 'replicas' | 'differences'>> {
  const { blockers, warnings, replicas, expected, differences = [] } = await preflightReport(stack, plan, context);
  log.emit(preflightEvent([...blockers, ...warnings], replicas));
  const blocking = blockers.filter(({ topic }) => topic !== 'lock');
  if (blocking.length === 0) return { expected, replicas, differences };
  const blocked = `${refusalText(blocking)}\nTo see the whole plan, run ${forSameNodes('plan')}`;
  return { blocked, expected, replicas };
}

/** For `up` and `rebuild`, before their preview. @throws CommandError if a node is certain to fail. */
export async function refuseFailures(stack: ChangeOptions['stack'], config: StackConfig): Promise<void> {
  const findings = await failureFindings(stack, { config, state: await readState(stack) });
  refuse(findings.filter(({ severity }) => severity === 'blocker'));
}

/** @throws CommandError with every privilege that the API token lacks. Call it before the first change. */
export async function refuseMissingPrivileges(token: string, config: StackConfig): Promise<void> {
  if (!hasProxmox(config)) return;
  const access = await readTokenAccess(config.proxmox.endpoint, token, []).catch((error: unknown) => {
    if (!(error instanceof ProxmoxError)) throw error;
    throw noAccess(error, token, config.proxmox.endpoint);
  });
  refuse(missingPrivileges(access, neededPrivileges(config)));
}

/**
 * Unlike `actionBlockers`, it reads the cluster.
 * @returns the values that change, and what they do to pods. @throws CommandError if `up` would take a setting from a node.
 */
export async function refuseLostSettings(
  stack: ChangeOptions['stack'],
  plan: RollPlan,
): Promise<{ differences: MachineDifference[]; ofPods: Finding[] }> {
  const isConfigured = plan.remaining.some(({ type }) => type === CONFIGURATION_TYPE);
  if (!isConfigured && !plan.nodes.some(({ action }) => action === 'apply')) return { differences: [], ofPods: [] };
  const { findings, differences } = await machineReport(stack, plan, await readRolloutContext(stack));
  const blockers = findings.filter(({ severity }) => severity === 'blocker');
  refuse(blockers, `\nThe command up has no --set. To let a setting go, add that flag to ${proxOps('roll')}`);
  return { differences, ofPods: findings.filter(({ topic }) => topic === 'scheduling') };
}

export function refuse(findings: Finding[], more = ''): void {
  if (findings.length === 0) return;
  throw new Blocked(refusalText(findings) + more);
}

/** Exported for its test. */
export function noAccess(error: ProxmoxError, token: string, endpoint: string): CommandError {
  const { message, way } = proxmoxCause(unknownOf(error))!;
  return new Blocked(
    `${message} Its address is ${endpoint}, and the token is ${token.split('=')[0] ?? ''}. Nothing was changed.\nNext: ${way.text}`,
  );
}
