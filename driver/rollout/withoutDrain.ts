import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { openStep } from '@prox-ops/operations/step/step';
import { takesEffect } from '@prox-ops/operations/methods/settings/differences';
import { conditionOf } from '@prox-ops/operations/methods/settings/machine';
import { named } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { StackConfig } from '../../config/schema';
import { readState } from '../engine/state';
import { isOnlyDeleted, planRoll, type PlannedNode, type RollPlan } from '../plan/plan';
import { Blocked, CommandError, ExitCode } from '../run/exit';
import { groupedBy } from '../run/format';
import { refuse, refuseLostSettings } from './blockers';
import { changeBatch } from './changeBatch';
import { tryReadLease } from './lease';
import { completePlan, withWatchTimes } from './nodeOrder';
import { interruptedSettings, takeBackInterrupted } from './nodesInProgress';
import { afterSettings, exitCodeOf } from './outcome';
import { stepOptions } from './procedureRun';
import { nodeInputs } from './runningNode';
import { withStrategy } from './strategy';
import { applyUpdate, contextOf, type ReplacementOptions } from './update';

// What `prox-ops up` does to running nodes before its update.

/** What only a rollout may do, in words. */
const OF_ROLLOUT: Partial<Record<PlannedNode['action'], string>> = {
  remove: 'remove',
  replace: 'replace',
  finish: 'replace',
  upgrade: 'upgrade',
  kubernetes: 'change Kubernetes of',
  restart: 'restart',
  reboot: 'reboot',
  drain: 'drain',
};

/** @returns the changes of settings among the plan. @throws Blocked if one of its changes needs a rollout. */
export async function planUp(
  options: ReplacementOptions,
  config: StackConfig,
): Promise<{ plan: RollPlan; changes: PlannedNode[] }> {
  const { stack, policyPacks } = options;
  const preview = (): Promise<RollPlan> => planRoll(stack, contextOf(options), policyPacks);
  // Before the bootstrap there are no nodes to protect: `up` continues an interrupted first build.
  if (!(await readState(stack)).isBootstrapped()) return { plan: await preview(), changes: [] };
  const [previewed, lease] = await Promise.all([preview(), tryReadLease(stack)]);
  const interrupted = interruptedSettings(options, lease);
  if (lease?.inProgress.some(({ node, undo }) => interrupted.includes(node) && undo?.drained))
    throw new Blocked(
      `The change of ${interrupted.join(', ')} was interrupted. Nothing was changed. Next: ${proxOps('roll')}`,
    );
  if (interrupted.length > 0) await takeBackInterrupted(options, interrupted);
  const current = interrupted.length > 0 ? await preview() : previewed;
  const plan = await completePlan(stack, current, { config, state: await readState(stack) }, {});
  refuse(plan.refused ?? []);
  const nodes = withStrategy(plan.nodes, config, { approveMajor: true }).map(withoutReboot);
  refuseRollout(nodes);
  await refuseLostSettings(stack, { ...plan, nodes });
  return { plan, changes: nodes.filter(({ action }) => action === 'apply') };
}

/** A disk can grow now, and the node can boot later. */
function withoutReboot(node: PlannedNode): PlannedNode {
  const isForDisk = node.action === 'reboot' && node.settings?.configuration.every(takesEffect('at once')) === true;
  return isForDisk ? { ...node, action: 'apply' } : node;
}

function refuseRollout(nodes: PlannedNode[]): void {
  const groups = [...groupedBy(nodes, ({ action }) => OF_ROLLOUT[action] ?? '')].filter(([verb]) => verb !== '');
  const what = groups.map(([verb, same]) => `${verb} ${named([...new Set(same.map(({ name }) => name))])}`);
  if (what.length > 0)
    throw new Blocked(`This update would ${what.join(', and ')}. Nothing was changed. Next: ${proxOps('roll')}`);
}

/** The new settings may cure a broken node. One that does not answer must not keep them from the others. */
const ORDER = ['broken', 'working', 'silent'] as const;

/**
 * Gives running nodes their new settings, one after the other, without a drain.
 * @throws CommandError at the first node that does not get them.
 */
export async function applyWithoutDrain(
  options: ReplacementOptions,
  config: StackConfig,
  { plan, changes }: Awaited<ReturnType<typeof planUp>>,
): Promise<void> {
  const { log, runId, holder, stack } = options;
  // The update that follows grows the disks.
  const nodes = changes.filter(({ settings }) => !settings || settings.configuration.length + settings.vm.length > 0);
  if (nodes.length === 0) return;
  const conditions = await fewAtOnce(nodes, ({ name }) => conditionOfNode(options, name));
  const ordered = ORDER.flatMap((wanted) => nodes.filter((_, index) => conditions[index] === wanted));
  const watched = withWatchTimes(ordered, config);
  const planned = watched.map(({ name, role, from, to, watch }) => ({ name, role, from, to, watch }));
  log.emit({ type: 'run.started', runId, command: 'up', stack: stack.name, holder, nodes: planned });
  const targets = plan.prepare.filter(isOnlyDeleted).map(({ urn }) => urn);
  const early = { targets, run: { onlyNodes: [] }, message: 'prox-ops up: prepare', signal: options.signal };
  if (targets.length > 0) await applyUpdate(options, early);
  for (const [index, node] of watched.entries()) {
    if (options.signal.aborted)
      throw new CommandError(`Stopped before ${node.name}. To continue: ${proxOps('up')}`, ExitCode.interrupted);
    const exitCode = exitCodeOf(await changeBatch(options, [node], [index, nodes.length]), options.signal);
    if (exitCode !== ExitCode.ok) throw new CommandError(afterSettings(exitCode, node.name, index, 'up'), exitCode);
  }
}

async function conditionOfNode(options: ReplacementOptions, name: string): Promise<(typeof ORDER)[number]> {
  const { ctx, deps } = stepOptions(options, name);
  return conditionOf(await openStep('apply', (await nodeInputs(options.stack, name)).inputs, ctx, deps));
}
