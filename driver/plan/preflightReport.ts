import { findProblems, type Preflight } from '@prox-ops/operations/guards/findProblems';
import type { NodeStorage } from '@prox-ops/operations/preflight/rules/storage/nodeStorage';
import type { RuleResult } from '@prox-ops/operations/guards/combine';
import { type Clients, requestFor, type Rule } from '@prox-ops/operations/guards/rule';
import { type DriverRuleName, RULES } from '@prox-ops/operations/guards/rules';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { ReplicasToMove } from '@prox-ops/operations/storage/backend';
import type { Stack } from '@pulumi/pulumi/automation';
import { nextWindow, type NextWindow } from '../../config/releases/windows';
import { connectKubernetes } from '../engine/access/access';
import { proxmoxOf } from '../engine/access/clients';
import { clusterPorts } from '../engine/access/ports';
import { NODE_READY_TYPE, type StateResource } from '../engine/state/state';
import type { PlannedBatch } from './batches';
import { expectedDuration, type ExpectedDuration, SUCCESS } from './history';
import { withWayToOtherHost } from './rules/leftDisks';
import { machineReport } from './machines/report';
import { planPorts } from './ports';
import { type PreflightPlan, preflightRequest } from './preflightRequest';
import type { MachineDifference } from './rollPlan';
import { kubernetesIn, siteIn, type RolloutContext } from './rolloutContext';
import type { RuleInput } from './rules/ruleInput';
import { DRIVER_QUESTIONS } from './rules/rules';
import { bySeverity } from '../run/publishedFindings';

/** What blocks a rollout or needs attention, and how long it is expected to take. */
export interface PreflightReport {
  blockers: Finding[];
  warnings: Finding[];
  /** By node. */
  replicas: Record<string, ReplicasToMove>;
  /** What each storage system keeps on a node, by node. */
  storage: Record<string, NodeStorage[]>;
  expected: Record<string, ExpectedDuration>;
  /** How the VMs, images and machine configurations change. */
  differences?: MachineDifference[];
  /** Only with maintenance windows. */
  window?: NextWindow | undefined;
  /** Only when several workers may be replaced at the same time. */
  parallelPlan?: ParallelPlan;
}

/** The report of a plan that has had no preflight. */
export const EMPTY_REPORT: PreflightReport = { blockers: [], warnings: [], replicas: {}, storage: {}, expected: {} };

export interface ParallelPlan {
  parallel: number;
  batches: PlannedBatch[];
}

/** A replacement deletes it with the last check. */
function isJoin({ type, pendingReplacement }: StateResource): boolean {
  return type === NODE_READY_TYPE && pendingReplacement !== true;
}

/** The preflight of every command that changes nodes. Changes nothing. */
export async function preflightReport(
  stack: Stack,
  plan: PreflightPlan,
  given: RolloutContext,
): Promise<PreflightReport> {
  const machines = await machineReport(stack, { ...plan, nodes: plan.absences ? [] : plan.nodes }, given);
  const { findings, replicas, storage } = await askPreflight(stack, plan, given, machines.findings);
  const history = await planPorts(stack).readHistory(stack.workspace.workDir, stack.name);
  const expected = plan.nodes.map(({ name, role, action, watch }) => {
    return [name, expectedDuration(role, replicas[name], history, SUCCESS[action], watch)] as const;
  });
  return {
    ...bySeverity(findings),
    replicas,
    storage,
    differences: machines.differences,
    expected: Object.fromEntries(expected),
    window: nextWindow(given.config.rollout.windows, clusterPorts(stack).clock.now()),
  };
}

/**
 * The findings of the rules that send no request, and of those among the others that are chosen.
 * @param compared what the comparison of the machines has found.
 */
export async function askPreflight(
  stack: Stack,
  plan: PreflightPlan,
  given: RolloutContext,
  compared: Finding[],
  isChosen: (rule: Rule) => boolean = () => true,
): Promise<Preflight> {
  const context = { ...given, controlPlanes: membersOf(plan, given) };
  const { config, state, snapshot, interruptedVms, causes, controlPlanes } = context;
  const { deps } = clusterPorts(stack);
  const site = siteIn(context);
  const halfReplaced = plan.command === 'rollback' ? state.halfReplacedNodes() : [];
  const lastUpgraded = plan.command === 'rollback' ? await readLastUpgraded(stack) : undefined;
  const request = { ...preflightRequest(plan, config), halfReplaced, lastUpgraded };
  const input = { ...context, stack, plan, request, site, live: kubernetesIn(context), compared };
  return findProblems({ ...snapshot, causes }, request, controlPlanes, (holder) => deps.processes.gone(holder), {
    results: await askRules(isChosen, input),
    compared,
    interruptedVmIds: interruptedVms.map(({ vm }) => vm.vmId),
    withOldVm: state.halfReplacedNodes().filter((name) => state.ofNode(name).some(isJoin)),
    withWayToOtherHost: (found) => withWayToOtherHost(found, request.changes, state, site),
  });
}

/** Milliseconds for which a rollback counts as the answer to an upgrade. */
const JUST_UPGRADED = 24 * 3_600_000;

/** A script or a person may find the fault only after the node has passed its checks. */
async function readLastUpgraded(stack: Stack): Promise<string | undefined> {
  const events = await planPorts(stack).readRecentEvents(stack.workspace.workDir, stack.name);
  const last = events
    .filter((event) => event.type === 'node.finished')
    .findLast(({ outcome }) => ['replaced', 'updated', 'finished'].includes(outcome));
  return last && clusterPorts(stack).clock.now() - Date.parse(last.at) < JUST_UPGRADED ? last.node : undefined;
}

/** Asks the rules that send requests, or need the stack file or the state. */
async function askRules(isChosen: (rule: Rule) => boolean, input: Omit<RuleInput, 'nodes'>): Promise<RuleResult[]> {
  const { stack, config, site, live } = input;
  const clients: Clients = {
    proxmox: async () => site && (await proxmoxOf(stack, config)),
    kubernetes: async () => live && [await connectKubernetes(stack, config), live],
  };
  const results: RuleResult[] = [];
  for (const [name, rule] of Object.entries(RULES)) {
    const [request, question] = [requestFor(rule, input.request), rule.beforeRun];
    if (!request || !question || !isChosen(rule)) continue;
    if (question === 'by the driver') {
      const nodes = input.plan.nodes.filter((_, index) => request.changes.includes(input.request.changes[index]!));
      results.push({ rule, findings: await DRIVER_QUESTIONS[name as DriverRuleName]({ ...input, request, nodes }) });
    } else if ('ask' in question) results.push({ rule, findings: await question.ask(request, clients) });
  }
  return results;
}

/** The addresses at which etcd must answer. It cannot on a node that has not joined, also if this run leaves that node out. */
function membersOf(
  { pending, command = 'roll' }: PreflightPlan,
  { config, state, controlPlanes }: RolloutContext,
): string[] {
  // Without a plan of the whole stack, only the state shows which nodes have joined.
  const built = command === 'roll' || command === 'up' ? [] : Object.values(state.members());
  if (built.length > 0) return built;
  const unbuilt = pending.flatMap(({ name, action }) => (action === 'add' ? (config.nodes[name]?.address ?? []) : []));
  return controlPlanes.filter((address) => !unbuilt.includes(address));
}
