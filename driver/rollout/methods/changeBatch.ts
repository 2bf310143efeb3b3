import { changeNodes, type Ending, type ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import type { PlannedNode } from '../../plan/rollPlan';
import { SUCCESS } from '../../plan/history';
import { changesOf } from '../../show/reasons';
import { withDiskCopies } from './diskCopies';
import { kubernetesUpdate, talosUpgrade } from './inPlace';
import { Replacement } from './replace';
import { settingsMethod } from './settings';
import { procedureRun, type PositionInRun } from '../node/procedureRun';
import { repeatAllSteps } from './repeatInterruptedLeave';
import { withRollback } from './rollback';
import { type Run, withBatch } from '../common/run';

/** Runs the procedure with the method of the planned action. Only replacements share a batch. */
export function changeBatch(given: Run, nodes: PlannedNode[], place: PositionInRun, limit = 1): Promise<Ending> {
  return withDiskCopies(given, nodes, (run) => runProcedure(run, nodes, place, limit));
}

async function runProcedure(given: Run, nodes: PlannedNode[], place: PositionInRun, limit: number): Promise<Ending> {
  const [first] = nodes as [PlannedNode];
  const run = withBatch(given, { watch: Math.max(...nodes.map(({ watch = 0 }) => watch)) });
  const described = nodes.map((node) => ({ ...node, changes: changesOf(node) }));
  const procedure = procedureRun(run, described, SUCCESS[first.action], place);
  if (nodes.length === 1 && (first.action === 'remove' || first.action === 'finish')) {
    // These steps may drain the node, so the report must name it even if one of them fails.
    procedure.started(first.name);
    await repeatAllSteps(run, first);
  }
  if (nodes.length === 1) return changeNodes(await methodOf(run, first), procedure);
  const batch = nodes.map(({ name }) => name);
  run.log.emit({ type: 'batch.started', nodes: batch, limit });
  return changeNodes(replacementMethods(withBatch(run, { together: batch }), nodes), procedure);
}

async function methodOf(run: Run, node: PlannedNode): Promise<ChangeMethod[]> {
  switch (node.action) {
    case 'apply':
    case 'drain':
    case 'reboot':
    case 'restart':
      return [await settingsMethod(run, node)];
    case 'upgrade':
      return [await talosUpgrade(run, node)];
    case 'kubernetes':
      return [await kubernetesUpdate(run, node)];
    case 'replace':
    case 'roll back':
    case 'finish':
    case 'add':
    case 'remove':
      return replacementMethods(run, [node]);
  }
}

export function replacementMethods(run: Run, nodes: PlannedNode[]): ChangeMethod[] {
  return Replacement.together(run, nodes).map((method, index) => {
    const node = nodes[index] as PlannedNode;
    if (node.metal) return method;
    return withRollback(method, run, node, (back, { withoutApi }) =>
      withoutApi && !method.hasCreatedVm
        ? 'An earlier run has created its VM, which may have data by now.'
        : new Replacement(back, { ...node, action: 'roll back' }, withoutApi),
    );
  });
}
