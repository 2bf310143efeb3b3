import type { InPlaceOptions } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { Ending, Run } from '@prox-ops/operations/procedure/changeNodes';
import type { RunNode } from '../../run/events';
import type { RunOutcome } from '../../run/outcomes';
import type { RunLog } from '../../run/runLog';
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

type LoggedNode = Pick<RunNode, 'name' | 'from' | 'to'> & { changes?: string[] };

export interface NodeLog {
  /** Only the first call for a node counts. */
  started: (node: string) => void;
  ended: (node: string, ending: Ending, message?: string) => void;
}

/** Logs the events from which the record of a run is read. @param success the outcome of a node that was changed. */
export function nodeLog(
  log: RunLog,
  nodes: LoggedNode[],
  success: RunOutcome,
  [first, of]: PositionInRun = [0, nodes.length],
): NodeLog {
  const since = new Map<string, number>();
  return {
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
  };
}

/** Connects the procedure to the run's log and Ctrl-C. */
export function procedureRun(
  options: NodeUpdateOptions,
  nodes: LoggedNode[],
  success: RunOutcome,
  position?: PositionInRun,
): Required<Run> {
  const { log, signal } = options;
  return {
    ...nodeLog(log, nodes, success, position),
    signal,
    report: (message, node) => log.progress(message, node),
    keepEvidence: (node) => keepEvidence(options, node),
    isLocked: async (error) =>
      (error instanceof CommandError && error.exitCode === ExitCode.held) || (await isLeaseHeldByAnotherRun(options)),
  };
}

type StepRun = Pick<
  NodeUpdateOptions,
  'runId' | 'log' | 'batch' | 'watch' | 'nextNode' | 'permissions' | 'goneNodes'
> & {
  stack: object;
  signal?: AbortSignal;
};

/** For lifecycle steps that the driver runs itself. */
export function stepOptions(
  { stack, runId, signal, batch, log, watch, nextNode, permissions, goneNodes }: StepRun,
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
    ctx: {
      runId,
      clock,
      permission,
      nextNode,
      report,
      reportDetail: report,
      ...(signal && { signal }),
      ...(batch && { batch }),
    },
    onPhase: (phase, state) => tracker.note({ phase, state }),
  };
}
