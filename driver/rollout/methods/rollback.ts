import { isWithoutApi } from '@prox-ops/operations/lifecycle/withoutApi';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import {
  judgeFailure,
  judgeUnconfigured,
  recordedFailure,
  type RollbackEvidence,
} from '@prox-ops/operations/node/ownFault';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import type { Step } from '@prox-ops/operations/step/step';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { changeNodes, type Ending, type ChangeMethod, type Rollback } from '@prox-ops/operations/procedure/changeNodes';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { named, sentence } from '@prox-ops/operations/runtime/words';
import { noDiskFor, noNewVm } from '../../../config/nodes/images';
import { planCluster } from '../../../config/plan';
import type { SlotChoice } from '../../../config/releases/slots';
import type { Slot } from '../../../config/schema';
import { isRejectedByTalos } from '../../engine/pulumi/engineFailure';
import type { PlannedNode } from '../../plan/rollPlan';
import type { Phase } from '../../run/phases';
import { type StackFileEdit, filePorts, slotEdits, stackConfig, stackFileOf } from '../../stack/stackFile';
import { releaseText } from '../../stack/undoRelease';
import { prepareTemplate, wayBackTo, noWayBack } from './wayBack';
import { tryReadLease } from '../common/lease';
import { Replacement } from './replace';
import { procedureRun, stepOptions } from '../node/procedureRun';
import { nodeInputs } from '../node/runningNode';
import { type Run, type Session, unstoppable, withBatch } from '../common/run';
import { afterFailure } from '@prox-ops/operations/runtime/contract/permission';
import { eachPermission } from '../../plan/permissions';
import { keptLines } from '../../plan/heldNodes';

/** The method that gives a node its previous release back, or why there is none. @param way.slot has it by then. */
type Reverse = (run: Run, way: { slot: Slot; release: ReleaseTarget; withoutApi: boolean }) => ChangeMethod | string;

interface Reversal {
  /** Undefined: the stack file cannot keep the node on its previous release, which only an installer can do without. */
  way: (SlotChoice & { needsTemplates?: boolean }) | undefined;
  from: string;
  to: string;
  why: string;
}

/** A node is rolled back alone, and Ctrl-C does not interrupt that. */
function forRollback(run: Run): Run {
  const alone = withBatch(unstoppable(run), { together: [], watch: 0 });
  return { ...alone, permissions: eachPermission(run.permissions, afterFailure) };
}

export function withRollback(method: ChangeMethod, run: Run, node: PlannedNode, reverse: Reverse): ChangeMethod {
  method.planRollback = (failed, error) => planRollback(forRollback(run), node, { failed, error }, reverse);
  return method;
}

async function planRollback(run: Run, node: PlannedNode, failure: Failure, reverse: Reverse): Promise<Rollback> {
  const { stack } = run;
  const { name, to, action } = node;
  const lease = await tryReadLease(stack);
  const { config, planned, inputs, joined } = await nodeInputs(stack, name);
  // In the plan of a resumed run, its VM has the new release already. After a manual change, the state is behind.
  const release = node.unrecorded.release ? node.ran : joined;
  const steps = new NodeSteps(inputs, stepOptions(run, name));
  const { withoutApi = false, evidence } = await findEvidence(steps, lease, failure);
  const facts = { evidence, manual: config.rollout.rollback === 'manual' };
  const notNow = (obstacle: string): Rollback => ({ ...facts, obstacle, run: () => Promise.resolve('refused') });
  const impossible = (obstacle: string): Rollback => ({ ...notNow(obstacle), isImpossible: true });
  if (!release) return impossible('It ran no release before.');
  const found = wayBackTo(config, name, release);
  const way = typeof found !== 'string' && (found.write || found.slot !== planned.slot) ? found : undefined;
  // An installer needs no template.
  if (!way && action !== 'upgrade')
    return impossible(typeof found === 'string' ? sentence(found) : 'Its release is the same as before.');
  // While the only control plane is replaced, there is no API that could answer.
  if (!lease && planCluster(config).controlPlanes.length > 1)
    return notNow(`The Kubernetes API does not answer, so ${name} may be healthy.`);
  const slot = way?.slot ?? planned.slot;
  const method = reverse(run, { slot, release, withoutApi });
  if (typeof method === 'string') return notNow(method);
  const noDisk = noDiskFor(way?.config ?? config, name, { slot, variant: planned.variant });
  if (noDisk && method instanceof Replacement) return notNow(noNewVm(name, noDisk));
  const obstacle = await noWayBack(stack, name, release.talos, method instanceof Replacement ? 'roll back' : 'finish');
  if (obstacle !== undefined) return impossible(obstacle);
  return { ...facts, run: (why) => rollBack(run, method, { way, from: to, to: release.talos, why }) };
}

interface Failure {
  failed: Phase | undefined;
  error: unknown;
}

interface Evidence {
  evidence: RollbackEvidence;
  /** See `isWithoutApi`. */
  withoutApi?: boolean;
}

/**
 * Whether anything shows that the new release is at fault. The steps record that in the lease, so the machine is asked only where no step
 * could: before it has its configuration, and without a Kubernetes API. A question without an answer shows nothing.
 */
async function findEvidence(
  steps: NodeSteps,
  lease: RolloutLease | undefined,
  { failed, error }: Failure,
): Promise<Evidence> {
  const ask = (question: (step: Step) => Promise<RollbackEvidence>): Promise<RollbackEvidence> =>
    steps.withoutLease('join', question).catch(() => ({ is: 'none' }));
  const [symptom, own] = [messageOf(error), lease?.inProgress.find(({ node }) => node === steps.inputs.node.name)];
  if (failed === 'configure' && isRejectedByTalos(symptom)) return { evidence: { is: 'new failure', symptom } };
  if (failed === 'configure') return { evidence: await ask((step) => judgeUnconfigured(step, own?.failedBefore)) };
  if (lease || failed !== 'join') return { evidence: recordedFailure(own) };
  // The change has begun with an API server, so the lack of one is new.
  const evidence = await ask(async (step) =>
    (await isWithoutApi(step)) ? judgeFailure(step, symptom) : { is: 'none' },
  );
  return { evidence, withoutApi: evidence.is === 'new failure' };
}

/**
 * Runs the procedure with a method that goes back. The stack file then keeps the node on that slot, so that the next run
 * does not undo the rollback. If the node keeps its release, the file is as before.
 */
export async function rollBack(run: Run, method: ChangeMethod, { way, from, to, why }: Reversal): Promise<Ending> {
  const { stack, log } = run;
  const { name } = method;
  const { slot, write, needsTemplates = write !== undefined } = way ?? {};
  const edit = (edits: StackFileEdit[]): Promise<void> => filePorts(stack).writeIfValid(stackFileOf(stack), edits);
  const keptOn = (kept: Slot | undefined): StackFileEdit => [['nodes', name, 'release'], kept];
  const { nodes, releases } = await stackConfig(stack);
  const [written, restored] = slot && write ? [slotEdits(slot, write), slotEdits(slot, releases[slot])] : [[], []];
  const giveUp = (): Promise<void> => edit([keptOn(nodes[name]?.release), ...restored]);
  // The engine takes the release from the stack file. After a change in place, the state still has the previous one:
  // an early entry would hide from the next plan that the machine differs.
  const needsEntry = method instanceof Replacement;
  if (needsEntry || write) await edit([...written, ...(needsEntry ? [keptOn(slot)] : [])]);
  if (write) log.progress(`slot ${slot} of the stack file has ${releaseText(write)} again`, name);
  if (needsEntry && needsTemplates)
    await prepareTemplate(run, name).catch(async (error: unknown) => {
      await giveUp();
      throw error;
    });
  log.emit({ type: 'rollback.started', node: name, from, to, why });
  const ending = await changeNodes([method], procedureRun(run, [{ name, from, to }], 'rolled back'));
  if (ending === 'changed') {
    if (!needsEntry && slot !== undefined && slot !== (nodes[name]?.release ?? releases.active))
      await edit([keptOn(slot)]);
  } else if (ending === 'unfinished') {
    const next = needsEntry ? 'To finish the rollback' : `To try ${from} again`;
    log.progress(
      `the rollback to ${to} failed as well. No other node was changed, and none will be until ${name} is back.\n` +
        `${next}, fix the cause and run ${proxOps(`roll --nodes ${name}`)}`,
      name,
    );
  } else if (needsEntry || write) await giveUp();
  if (ending === 'restored') log.progress(`the node was not rolled back: it is healthy, and stays on ${from}`, name);
  return ending;
}

/** The final message of a run that has rolled back a node of this batch. */
export async function afterRollback({ stack, log }: Session, batch: PlannedNode[]): Promise<string> {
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
