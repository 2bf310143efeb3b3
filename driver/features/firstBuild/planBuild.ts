import { nodePath } from '@prox-ops/operations/node/cordon';
import type { StackConfig } from '../../../config/schema';
import { connectKubernetes } from '../../engine/access/access';
import { NODE_READY_TYPE, type StackState, VM_TYPE } from '../../engine/state/state';
import { readRolloutContext } from '../../plan/rolloutContext';
import { EMPTY_PLAN, type PlannedNode, planRoll, type Plan } from '../../plan/rollPlan';
import { planUp, withoutBegun } from '../../rollout/commands/withoutDrain';
import type { Stack } from '@pulumi/pulumi/automation';
import type { Session } from '../../rollout/common/run';
import { refuse, requirePreflight } from '../../rollout/guards/blockers';
import { doing } from '../../run/activity';
import { type Continuation, decideContinuation } from './halfBuilt';
import { plannedFor, surveyBuild } from './survey';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { deletionFindings, readDeletions } from '../../plan/deletions';
import { StackView } from '../../engine/view';
import { bySeverity } from '../../run/publishedFindings';

export interface PlannedBuild {
  plan: Plan;
  /** From which it was made. */
  state: StackState;
  /** The changes of settings among it. */
  changes: PlannedNode[];
  /** Only while no node has joined. */
  first?: Continuation;
}

/**
 * The plan of `up`.
 * @param interruptedVms VMs that are removed if this plan has no blocker. Another plan follows then. @throws Blocked.
 */
export async function planBuild(
  session: Session,
  config: StackConfig,
  interruptedVms: InterruptedCreation[] = [],
): Promise<PlannedBuild> {
  const view = new StackView(session.stack);
  if (!(await view.state()).isBuilt()) return planFirst(session, view, config, interruptedVms);
  const { plan, state, changes } = await planUp(session, config, interruptedVms);
  const corrected = await correctedWorkers(session, config, state, plan);
  if (corrected.length === 0) return { plan, state, changes };
  const renewed = await withNewVms(session, plan, corrected, state);
  refuse(bySeverity(deletionFindings(renewed.deletions, interruptedVms)).blockers);
  return { plan: renewed, state, changes };
}

async function planFirst(
  session: Session,
  view: StackView<Stack>,
  config: StackConfig,
  interruptedVms: InterruptedCreation[],
): Promise<PlannedBuild> {
  const { stack, policyPacks } = session;
  const state = await view.state();
  const context = { runId: session.runId, preview: { acceptUsedIds: interruptedVms.length > 0 } };
  const previewed = await planRoll(view, context, policyPacks);
  const found = await doing('Asking the machines', () => surveyBuild(stack, config, state, previewed));
  const first = decideContinuation(found);
  const isVipFree = found.machines.every(
    ({ etcd, isConfigured }) => etcd === 'no' || (etcd === 'unknown' && !isConfigured),
  );
  const plan = await withNewVms(session, { ...EMPTY_PLAN, ...previewed }, first.renewed, state);
  await requirePreflight(
    session,
    { ...withoutBegun(plan), command: 'up', isVipFree },
    await readRolloutContext(view, 'first build'),
  );
  return { plan, state, changes: [], first };
}

/** Workers with a new configuration that Kubernetes has never seen, so that nothing can be on their VMs. */
async function correctedWorkers(
  { stack }: Session,
  config: StackConfig,
  state: StackState,
  plan: Plan,
): Promise<string[]> {
  const names = plan.nodes
    .filter(({ name, action, role }) => action === 'add' && role === 'worker' && plannedFor(name, plan) === 'configure')
    .map(({ name }) => name)
    .filter((name) => !state.ofNode(name).some(({ type }) => type === NODE_READY_TYPE));
  const isUnknown = async (name: string): Promise<boolean> =>
    (await (await connectKubernetes(stack, config)).get(nodePath(name))) === undefined;
  const answers = await Promise.all(names.map((name) => isUnknown(name).catch(() => false)));
  return names.filter((_, index) => answers[index]);
}

async function withNewVms({ stack }: Session, plan: Plan, names: string[], state: StackState): Promise<Plan> {
  const nodes = plan.nodes.map((node): PlannedNode => {
    const vm = names.includes(node.name) ? state.ofNode(node.name).find(({ type }) => type === VM_TYPE) : undefined;
    return vm ? { ...node, action: 'add', forced: vm.urn, losesVm: true } : node;
  });
  return { ...plan, nodes, deletions: await readDeletions(stack, state, { ...plan, nodes }) };
}
