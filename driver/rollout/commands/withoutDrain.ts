import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { openStep } from '@prox-ops/operations/step/step';
import { readMachineCondition } from '@prox-ops/operations/methods/settings/machine';
import { named, withNext } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { StackConfig } from '../../../config/schema';
import { readRolloutContext, type RolloutContext } from '../../plan/rolloutContext';
import { planRoll, type PlannedNode, type Plan, type Preview } from '../../plan/rollPlan';
import { Blocked, CommandError, notConfirmed } from '../../run/exit';
import { refuse, requirePreflight } from '../guards/blockers';
import { changeBatch } from '../methods/changeBatch';
import { leaseIn } from '../common/lease';
import { readPlan } from '../../plan/readPlan';
import { namesOf, verbOf } from '../../show/planView';
import { settingsAction } from '../../../config/planner/change';
import { interruptedSettings, revertInterrupted } from '../methods/nodesInProgress';
import { afterSettings } from '../common/outcome';
import { unpermittedStepOptions } from '../node/procedureRun';
import { nodeInputs } from '../node/runningNode';
import { firstOfEachKind } from '../../../config/planner/order';
import { prepareFor, templatesOf } from '../common/prepare';
import { basisOf, CLUSTER_ONLY, type Confirmed, type Digests, type Run, type Session } from '../common/run';
import type { Permissions } from '../../engine/pulumi/engine';
import { permissionsOf } from '../../plan/permissions';
import { usersLosses } from '../../engine/state/usersResources';
import { confirmRun } from './frame';
import { changeInOrder } from './loop';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { finishLateJoins } from '../common/lateJoins';
import { StackView } from '../../engine/view';
import type { StackState } from '../../engine/state/state';
import { changesSettings, losesBegunVm } from '@prox-ops/operations/runtime/contract/nodeChange';

// What `prox-ops up` does to running nodes before its update.

/** `up` has met a change that only a rollout may make. */
export class NeedsRollout extends Blocked {
  constructor(
    message: string,
    readonly previewed: Preview,
  ) {
    super(message);
  }
}

/**
 * @param interruptedVms VMs that are removed if this plan has no blocker. Another plan follows then.
 * @returns the changes of settings among the plan. @throws Blocked if one of its changes needs a rollout. */
export async function planUp(
  session: Session,
  config: StackConfig,
  interruptedVms: InterruptedCreation[] = [],
): Promise<{ plan: Plan; changes: PlannedNode[]; state: StackState }> {
  const { stack, policyPacks } = session;
  const context = { runId: session.runId, preview: { acceptUsedIds: interruptedVms.length > 0 } };
  const read = (): Promise<[Preview, RolloutContext]> => {
    const view = new StackView(stack);
    return Promise.all([planRoll(view, context, policyPacks), readRolloutContext(view)]);
  };
  const [previewed, cluster] = await read();
  const lease = leaseIn(cluster);
  const interrupted = interruptedSettings(session, lease);
  if (lease?.inProgress.some(({ node, undo }) => interrupted.includes(node) && undo?.drained))
    throw new Blocked(withNext(`The change of ${interrupted.join(', ')} was interrupted.`, proxOps('roll'), ' '));
  if (interrupted.length > 0) await revertInterrupted(session, interrupted, CLUSTER_ONLY);
  const [current, known] = interrupted.length > 0 ? await read() : [previewed, cluster];
  const { state, machines } = known;
  const plan = await readPlan(stack, current, { config, state, machines }, { approveMajor: true });
  if (await finishLateJoins(session, state, plan.deletions)) return planUp(session, config, interruptedVms);
  refuse(plan.refused);
  const nodes = plan.nodes.flatMap(withoutReboot);
  session.log.emit({ type: 'run.planned', nodes: namesOf(nodes) });
  refuseRollout(nodes, current);
  const { differences = [] } = await requirePreflight(
    session,
    { ...withoutBegun({ ...plan, nodes }), command: 'up' },
    known,
  );
  return { plan: { ...plan, differences }, state, changes: nodes.filter(({ action }) => action === 'apply') };
}

/** A node whose disk grows has a reboot in its plan, which `up` leaves to the user. */
function permissionsOfUp(plan: Plan): Permissions {
  const nodes = plan.nodes.map((node): PlannedNode => (changesSettings(node) ? { ...node, action: 'apply' } : node));
  return permissionsOf({ ...plan, nodes });
}

/** A new node has its VM already if its first join was interrupted. */
export function withoutBegun(plan: Plan): Plan {
  const hasVm = (node: PlannedNode): boolean => node.vm.name !== undefined && !losesBegunVm(node);
  return { ...plan, nodes: plan.nodes.filter((node) => node.action !== 'add' || !hasVm(node)) };
}

/** A disk can grow now, and the node can boot later. */
function withoutReboot(node: PlannedNode): PlannedNode[] {
  const differences = node.differences.filter(({ kind }) => kind !== 'larger disk');
  if (!changesSettings(node) || differences.length === node.differences.length) return [node];
  // The update that follows grows the disks.
  return differences.length === 0 ? [] : [{ ...node, differences, action: settingsAction(differences) }];
}

function refuseRollout(nodes: PlannedNode[], previewed: Preview): void {
  const ofRollout = nodes.filter(({ action, forced }) => action !== 'apply' && (action !== 'add' || forced));
  const groups = [...Map.groupBy(ofRollout, (node) => (node.action === 'finish' ? 'replace' : verbOf(node)))];
  const what = groups.map(([verb, same]) => `${verb} ${named(namesOf(same))}`);
  if (what.length > 0)
    throw new NeedsRollout(withNext(`This update would ${what.join(', and ')}.`, proxOps('roll'), ' '), previewed);
}

/** The new settings may cure a broken node. One that does not answer must not keep them from the others. */
const ORDER = ['broken', 'working', 'silent'] as const;

/** @returns the permitted run, and its changes of settings in their order. @throws CommandError if the user declines. */
export async function confirmUp<Given extends Session>(
  session: Given,
  digests: Digests,
  config: StackConfig,
  { plan, changes }: Awaited<ReturnType<typeof planUp>>,
  confirm: () => Promise<boolean>,
): Promise<{ confirmed: Confirmed<Given>; settings: PlannedNode[] }> {
  const conditions = await fewAtOnce(changes, ({ name }) => conditionOfNode(session, name));
  const ordered = ORDER.flatMap((wanted) => changes.filter((_, index) => conditions[index] === wanted));
  const settings = firstOfEachKind(ordered, config);
  const confirmed = await confirmRun(session, {
    command: 'up',
    changes: [...settings, ...addedIn(plan)],
    permissions: permissionsOfUp(plan),
    basis: basisOf(digests, plan.changes, 'checked'),
    deletions: plan.deletions,
    usersLosses: usersLosses(plan.changes),
    confirm,
  });
  if (!confirmed) throw notConfirmed();
  return { confirmed, settings };
}

/** The update of the whole stack builds them, all at the same time. */
function addedIn({ nodes }: Plan): PlannedNode[] {
  return nodes.filter(({ action }) => action === 'add');
}

/**
 * Gives running nodes their new settings, one after the other, without a drain.
 * The update of the whole stack must follow. @throws CommandError at the first node that does not get them.
 */
export async function applyWithoutDrain(run: Run, plan: Plan, settings: PlannedNode[]): Promise<void> {
  if (settings.length === 0) return;
  await prepareFor(run, { ...templatesOf(plan), nodes: settings }, 'up');
  const stop = await changeInOrder(run, {
    again: 'up',
    changes: settings,
    change: (batch, index) => changeBatch(run, batch, [index, settings.length + addedIn(plan).length]),
    advice: (batch, exitCode, index) => afterSettings(exitCode, named(namesOf(batch)), index, 'up'),
  });
  if (stop) throw new CommandError(stop.message ?? '', stop.exitCode);
}

async function conditionOfNode(session: Session, name: string): Promise<(typeof ORDER)[number]> {
  const { ctx, deps } = unpermittedStepOptions(session, name);
  return readMachineCondition(await openStep('apply', (await nodeInputs(session.stack, name)).inputs, ctx, deps));
}
