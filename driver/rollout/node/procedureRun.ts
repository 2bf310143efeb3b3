import type { InPlaceOptions } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { Run } from '@prox-ops/operations/procedure/changeNodes';
import type { RunOutcome, RunNode } from '../../run/events';
import { CommandError, ExitCode } from '../../run/exit';
import { isLeaseHeldByAnotherRun } from '../common/lease';
import { keepEvidence } from './evidence';
import { PhaseTracker, stepReport } from './phaseTracker';
import type { NodeUpdateOptions } from '../common/update';
import { clusterPorts } from '../../engine/access/ports';
import { runContext, runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { NOTHING } from '@prox-ops/operations/runtime/contract/permission';

/** The position of a batch's first node in the run, and the number of all nodes. */
export type PositionInRun = [index: number, of: number];

/** Connects the procedure to the run's log and Ctrl-C. @param success the outcome of a node that was changed. */
export function procedureRun(
  options: NodeUpdateOptions,
  nodes: (Pick<RunNode, 'name' | 'from' | 'to'> & { changes?: string[] })[],
  success: RunOutcome,
  [first, of]: PositionInRun = [0, nodes.length],
): Required<Run> {
  const { log, signal } = options;
  const since = new Map<string, number>();
  return {
    signal,
    report: (message, node) => log.progress(message, node),
    started: (node) => {
      if (since.has(node)) return;
      const { from, to = '', changes } = nodes.find(({ name }) => name === node) ?? {};
      log.emit({ type: 'node.started', node, index: first + since.size, of, from, to, changes });
      since.set(node, Date.now());
    },
    ended: (node, ending, message) => {
      const ms = Math.max(0, Date.now() - (since.get(node) ?? Date.now()));
      log.emit({ type: 'node.finished', node, outcome: ending === 'changed' ? success : ending, ms, message });
    },
    keepEvidence: (node) => keepEvidence(options, node),
    isLocked: async (error) =>
      (error instanceof CommandError && error.exitCode === ExitCode.held) || (await isLeaseHeldByAnotherRun(options)),
  };
}

type StepRun = Pick<NodeUpdateOptions, 'runId' | 'log' | 'batch' | 'watch' | 'permissions' | 'goneNodes'> & {
  stack: object;
  signal?: AbortSignal;
};

/** For lifecycle steps that the driver runs itself. */
export function stepOptions(
  { stack, runId, signal, batch, log, watch, permissions, goneNodes }: StepRun,
  node: string,
  tracker = new PhaseTracker(node, log),
): InPlaceOptions {
  const report = stepReport(log, node);
  const { clock, deps } = clusterPorts(stack);
  const permission = permissions?.[node] ?? NOTHING;
  return {
    deps: goneNodes
      ? { ...deps, env: { ...deps.env, ...runEnvironment({ ...runContext(deps.env), goneNodes }) } }
      : deps,
    watch,
    ctx: { runId, clock, permission, report, reportDetail: report, ...(signal && { signal }), ...(batch && { batch }) },
    onPhase: (phase, state) => tracker.note({ phase, state }),
  };
}
