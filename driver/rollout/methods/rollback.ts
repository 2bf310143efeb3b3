import { isWithoutApi } from '@prox-ops/operations/lifecycle/withoutApi';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { changeNodes, type Ending, type Method, type Rollback } from '@prox-ops/operations/procedure/changeNodes';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { hasImageOf, noNewVm, whyNoDisk } from '../../../config/nodes/images';
import { planCluster } from '../../../config/plan';
import type { Slot, StackConfig } from '../../../config/schema';
import type { PlannedNode } from '../../plan/plan';
import type { Phase } from '../../run/phases';
import { filePorts, stackConfig, stackFileOf } from '../../stack/stackFile';
import { tryReadLease } from '../common/lease';
import { Replacement } from './replace';
import { keptLines } from '../common/outcome';
import { procedureRun, stepOptions } from '../node/procedureRun';
import { nodeInputs } from '../node/runningNode';
import { unstoppable, type ChangeOptions } from '../common/update';
import { noWayBack } from './wayBack';

/** The method that gives a node the release of that slot back, or why there is none. */
type Reverse = (options: ChangeOptions, way: { slot: Slot; withoutApi: boolean }) => Method | string;

/** The slot that the node does not use. */
export function otherSlot(config: StackConfig, node: string): Slot {
  return (config.nodes[node]?.release ?? config.releases.active) === 'a' ? 'b' : 'a';
}

/** A node is rolled back alone, and Ctrl-C does not interrupt that. */
export function forRollback(options: ChangeOptions): ChangeOptions {
  const alone = unstoppable(options);
  delete alone.batch;
  delete alone.watch;
  return alone;
}

export function withRollback(method: Method, options: ChangeOptions, node: PlannedNode, reverse: Reverse): Method {
  method.planRollback = (failed) => planRollback(forRollback(options), node, failed, reverse);
  return method;
}

async function planRollback(
  options: ChangeOptions,
  node: PlannedNode,
  failed: Phase | undefined,
  reverse: Reverse,
): Promise<Rollback> {
  const { stack } = options;
  const { name, to, action } = node;
  const lease = await tryReadLease(stack);
  const { config, planned, inputs, joined } = await nodeInputs(stack, name);
  // In the plan of a resumed run, its VM has the new release already.
  const from = joined?.talos ?? node.from;
  const steps = new NodeSteps(inputs, stepOptions(options, name));
  const withoutApi =
    !lease && failed === 'join' && (await steps.withoutLease('roll back', isWithoutApi).catch(() => false));
  const facts = {
    atFault: withoutApi || Boolean(lease?.inProgress.find((one) => one.node === name)?.fault),
    manual: config.rollout.rollback === 'manual',
  };
  const impossible = (obstacle: string): Rollback => ({ ...facts, obstacle, run: () => Promise.resolve('refused') });
  const other = otherSlot(config, name);
  const { talos, kubernetes } = config.releases[other] ?? {};
  const isSame = kubernetes === joined?.kubernetes && hasImageOf(config, other, name, joined?.schematic);
  const slot = talos === from && (from !== to || isSame) ? other : undefined;
  // An installer needs no template.
  if (from === undefined || (slot === undefined && action !== 'upgrade'))
    return impossible('No release slot has the release that it ran before.');
  // While the only control plane is replaced, there is no API that could answer.
  if (!lease && planCluster(config).controlPlanes.length > 1)
    return impossible(`The Kubernetes API does not answer, so ${name} may be healthy.`);
  const method = reverse(options, { slot: other, withoutApi });
  if (typeof method === 'string') return impossible(method);
  const noDisk = whyNoDisk(config, { slot: other, variant: planned.variant });
  if (noDisk && method instanceof Replacement) return impossible(noNewVm(name, noDisk));
  const obstacle = await noWayBack(stack, name, from, method instanceof Replacement ? 'roll back' : 'finish');
  return { ...facts, obstacle, run: (why) => rollBack(options, method, { slot, from: to, to: from, why }) };
}

/**
 * Runs the procedure with a method that goes back. The stack file then keeps the node on that slot, so that the next run
 * does not undo the rollback. If the node keeps its release, the file is as before.
 */
export async function rollBack(
  options: ChangeOptions,
  method: Method,
  { slot, from, to, why }: { slot: Slot | undefined; from: string; to: string; why: string },
): Promise<Ending> {
  const { stack, log } = options;
  const { name } = method;
  const setSlot = (kept: Slot | undefined): Promise<void> =>
    filePorts(stack).setNodeSlot(stackFileOf(stack), name, kept);
  const before = (await stackConfig(stack)).nodes[name]?.release;
  // The engine takes the release from the stack file. After a change in place, the state still has the previous one:
  // an early entry would hide from the next plan that the machine differs.
  const needsEntry = method instanceof Replacement;
  if (needsEntry) await setSlot(slot);
  log.emit({ type: 'rollback.started', node: name, from, to, why });
  const ending = await changeNodes([method], procedureRun(options, [{ name, from, to }], 'rolled back'));
  if (ending === 'changed') {
    if (!needsEntry && slot !== undefined) await setSlot(slot);
  } else if (ending === 'unfinished') {
    const next = needsEntry ? 'To finish the rollback' : `To try ${from} again`;
    log.progress(
      `the rollback to ${to} failed as well. No other node was changed, and none will be until ${name} is back.\n` +
        `${next}, fix the cause and run ${proxOps(`roll --nodes ${name}`)}`,
      name,
    );
  } else if (needsEntry) await setSlot(before);
  if (ending === 'restored') log.progress(`the node was not rolled back: it is healthy, and stays on ${from}`, name);
  return ending;
}

/** The final message of a run that has rolled back a node of this batch. */
export async function afterRollback({ stack, log }: ChangeOptions, batch: PlannedNode[]): Promise<string> {
  const isRolledBack = (name: string): boolean =>
    batch.length === 1 || log.events.some((event) => event.type === 'rollback.started' && event.node === name);
  const names = batch.map(({ name }) => name).filter(isRolledBack);
  const { nodes } = await stackConfig(stack);
  const kept = names.filter((name) => nodes[name]?.release !== undefined);
  return [
    `The change of ${named(names)} failed and was rolled back. All nodes are in service, and no further node was changed.`,
    ...keptLines(kept),
  ].join('\n');
}
