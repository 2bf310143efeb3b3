import { saveIfEtcdAnswers } from '@prox-ops/operations/etcd/beforeChange';
import { NodeSteps } from '@prox-ops/operations/lifecycle/nodeSteps';
import { readState } from '../../engine/state/state';
import type { PlannedNode } from '../../plan/rollPlan';
import { nodeInputs } from './runningNode';
import { stepOptions } from './procedureRun';
import type { Run } from '../common/run';

/** A new control plane has no step in which it leaves, but may bring the first API server of a newer release. */
export async function saveEtcdBeforeAdding(run: Run, nodes: PlannedNode[]): Promise<void> {
  const added = nodes.find(({ action, role }) => action === 'add' && role === 'controlplane');
  if (!added) return;
  const { name } = added;
  const state = await readState(run.stack);
  if (!state.isBuilt() || Object.keys(state.members()).every((member) => member === name)) return;
  const { inputs } = await nodeInputs(run.stack, name, state);
  await new NodeSteps(inputs, stepOptions(run, name)).withoutLease('etcd', saveIfEtcdAnswers);
}
