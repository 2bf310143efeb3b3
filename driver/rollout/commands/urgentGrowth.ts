import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { Growth, staysWithoutApiServer } from '@prox-ops/operations/methods/settings/growth';
import { changeNodes } from '@prox-ops/operations/procedure/changeNodes';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Step } from '@prox-ops/operations/step/step';
import { named, withNext } from '@prox-ops/operations/runtime/words';
import { omit } from 'es-toolkit/object/omit';
import { differencesNeeding, type Difference } from '../../../config/planner/differences';
import { SUCCESS } from '../../plan/history';
import { permissionsOf } from '../../plan/permissions';
import { kubernetesIn } from '../../plan/rolloutContext';
import { EMPTY_PLAN, type PlannedNode } from '../../plan/rollPlan';
import { ExitCode } from '../../run/exit';
import { changesOf } from '../../show/reasons';
import { comeUp, waitingNodes } from '../cluster/urgentConfigurations';
import { stopped } from '../common/outcome';
import { type Run, type Session, startRun } from '../common/run';
import { growVm } from '../methods/settings';
import { type PositionInRun, procedureRun, stepOptions } from '../node/procedureRun';
import { nodeInputs } from '../node/runningNode';
import { type End, exit, isConfirmed, onlyRestores, planAgain, type PlannedPass } from './attempt';
import { confirmRun } from './frame';
import { changeInOrder } from './loop';

/**
 * While the Kubernetes API is down, gives control planes the memory, cores and disk sizes of the stack file, one after the
 * other. The rest of their changes needs the API, so a new plan follows.
 * @returns undefined if there is nothing to grow, or the user declines.
 */
export async function growBlocked(pass: PlannedPass, blockers: Finding[]): Promise<End | undefined> {
  const { attempt, basis, context } = pass;
  const candidates = growingNodes(pass, blockers);
  const areDown = await Promise.all(candidates.map(({ name }) => isDown(attempt.session, name)));
  const nodes = candidates.filter((_, index) => areDown[index]);
  if (nodes.length === 0) return undefined;
  const plan = { ...EMPTY_PLAN, nodes };
  const run = await confirmRun(attempt.session, {
    command: 'roll',
    changes: nodes,
    permissions: permissionsOf(plan),
    basis,
    confirm: () => isConfirmed(attempt, plan),
  });
  if (!run) return undefined;
  const stop = await changeInOrder(run, {
    again: 'roll',
    changes: nodes,
    change: ([node], index) => grow(run, node as PlannedNode, [index, nodes.length]),
  });
  if (stop) return exit(stop);
  const names = nodes.map(({ name }) => name);
  if (await comeUp(run, names, context.config.rollout.nodeReadyTimeout)) return planAgain(attempt);
  const message = withNext(
    `The Kubernetes API does not answer, although ${named(names)} got a larger VM.`,
    proxOps('status'),
    ' ',
  );
  return exit(stopped(ExitCode.outOfService, message));
}

/** Each with only the differences that grow. Those without etcd come first: their restart costs no quorum. */
function growingNodes({ attempt, context, plan, interruptedVms }: PlannedPass, blockers: Finding[]): PlannedNode[] {
  const { snapshot, causes = [], state } = context;
  if ('unbuilt' in snapshot || kubernetesIn(context) || onlyRestores(attempt) || interruptedVms.length > 0) return [];
  // A restart does not help a machine that waits for something outside.
  if (waitingNodes(causes).length > 0 || blockers.some(({ topic }) => topic === 'lock')) return [];
  const lacksEtcd = ({ name }: PlannedNode): number =>
    Number(causes.some(({ cause }) => cause.node === name && cause.kind === 'etcd member down'));
  return plan.nodes
    .filter(({ role, name }) => role === 'controlplane' && state.hasVm(name) && !state.isUnfinished(name))
    .filter(({ name }) => !blockers.some(({ node, topic }) => node === name && topic === 'proxmox'))
    .filter(({ differences }) => differences.some(grows) && !differences.some(shrinks))
    .filter(({ differences }) => differencesNeeding(differences, 'replace').length === 0)
    .map((node): PlannedNode => {
      const differences = node.differences.filter(grows);
      return { ...omit(node, ['kubernetes']), action: 'restart', to: node.from ?? node.to, differences, watch: 0 };
    })
    .toSorted((one, other) => lacksEtcd(other) - lacksEtcd(one));
}

function grows(difference: Difference): boolean {
  return difference.kind === 'larger disk' || sizesOf(difference).some(({ from, to }) => to > from);
}

function shrinks(difference: Difference): boolean {
  return sizesOf(difference).some(({ from, to }) => to < from);
}

function sizesOf(difference: Difference): { from: number; to: number }[] {
  return (difference.kind === 'vm' && difference.sizes) || [];
}

async function isDown(session: Session, name: string): Promise<boolean> {
  const { inputs } = await nodeInputs(session.stack, name);
  return new NodeSteps(inputs, stepOptions(startRun(session, {}), name)).withoutLease('restart', staysWithoutApiServer);
}

async function grow(run: Run, node: PlannedNode, position: PositionInRun): Promise<void> {
  const known = await nodeInputs(run.stack, node.name);
  const steps = new NodeSteps(known.inputs, stepOptions(run, node.name));
  const whyNotReady = (step: Step): Promise<string | undefined> => step.session.apiServers.notReady(step.node.address);
  // It works again, perhaps thanks to an earlier node. Then the next plan drains it first.
  if ((await steps.withoutLease('restart', whyNotReady)) === undefined) return;
  const method = new Growth(steps, () => growVm(run, known));
  await changeNodes([method], procedureRun(run, [{ ...node, changes: changesOf(node) }], SUCCESS.restart, position));
}
