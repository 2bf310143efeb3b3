import type { InPlaceOptions } from '@prox-ops/operations/lifecycle/nodeSteps';
import type { Ending, Run as Procedure } from '@prox-ops/operations/procedure/changeNodes';
import type { RunNode } from '../../run/events';
import type { RunOutcome } from '../../run/outcomes';
import type { RunLog } from '../../run/runLog';
import { CommandError, ExitCode } from '../../run/exit';
import { isLeaseHeldByAnotherRun } from '../common/lease';
import { showSigns } from './failedNode';
import { PhaseTracker } from './phaseTracker';
import { isParallel, type Run, type Session } from '../common/run';
import { clusterPorts } from '../../engine/access/ports';
import { runContext, runEnvironment, mergedContext } from '@prox-ops/operations/runtime/contract/runContext';
import { NOTHING } from '@prox-ops/operations/runtime/contract/permission';
import { findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import { findingsField } from '../../run/publishedFindings';

/** The position of a batch's first node in the run, and the number of all nodes. */
export type PositionInRun = [index: number, of: number];

type LoggedNode = Pick<RunNode, 'name' | 'from' | 'to'> & { changes?: string[] };

export interface NodeLog {
  /** Only the first call for a node counts. */
  started: (node: string) => void;
  ended: (node: string, ending: Ending, message?: string, error?: unknown) => void;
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
    ended: (node, ending, message, error) => {
      const ms = Math.max(0, Date.now() - (since.get(node) ?? Date.now()));
      const outcome = ending === 'changed' ? success : ending;
      log.emit({ type: 'node.finished', node, outcome, ms, message, ...findingsField(findingsOf(error)) });
    },
  };
}

/** Connects the procedure to the run's log and Ctrl-C. */
export function procedureRun(
  session: Session,
  nodes: LoggedNode[],
  success: RunOutcome,
  position?: PositionInRun,
): Required<Procedure> {
  const { log, signal } = session;
  return {
    ...nodeLog(log, nodes, success, position),
    signal,
    report: (message, node) => log.progress(message, node),
    showSigns: (node) => showSigns(session, node),
    isLocked: async (error) =>
      (error instanceof CommandError && error.exitCode === ExitCode.held) || (await isLeaseHeldByAnotherRun(session)),
  };
}

type StepSession = Pick<Session, 'runId' | 'log'> & { stack: object; signal?: AbortSignal };

/** For lifecycle steps that the driver runs itself. */
export function stepOptions(run: Run, node: string, tracker?: PhaseTracker): InPlaceOptions {
  const { watch, nextNode, together } = run.batch;
  const { goneNodes } = run.progress;
  const { deps } = clusterPorts(run.stack);
  const { ctx, ...others } = unpermittedStepOptions(run, node, tracker);
  return {
    ...others,
    ...(goneNodes.length > 0 && {
      deps: {
        ...deps,
        env: { ...deps.env, ...runEnvironment(mergedContext(runContext(deps.env), { found: { goneNodes } })) },
      },
    }),
    watch,
    ctx: {
      ...ctx,
      permission: run.permissions[node] ?? NOTHING,
      nextNode,
      ...(isParallel(run) && { batch: together }),
    },
  };
}

/** The same without a confirmed plan, so every leave step refuses. */
export function unpermittedStepOptions(
  { stack, runId, signal, log }: StepSession,
  node: string,
  tracker = new PhaseTracker(node, log),
): InPlaceOptions {
  const { clock, deps } = clusterPorts(stack);
  return {
    deps,
    ctx: { runId, clock, permission: NOTHING, report: log.report, ...(signal && { signal }) },
    onPhase: (phase, state) => tracker.note({ phase, state }),
  };
}
