import { ExitCode } from '../run/exitCode';
import type { Finding, RunRecord } from '../run/results';

/** A command has failed, was blocked, or has stopped before its end. The message says why, and what to do. */
export class ProxOpsError extends Error {
  override readonly name = 'ProxOpsError';
  /** What the run has done to each node, and which nodes remain. Empty if it has made no plan. */
  record: RunRecord = { nodes: [], remaining: [] };
  /** How the script has stopped the command: with its signal, or with a callback that did not return `true`. */
  stoppedBy?: 'signal' | 'confirm' | 'beforeNode' | 'afterNode';
  /** The node that `beforeNode` or `afterNode` has refused. */
  node?: string;
  /** The reason of the aborted signal. */
  reason?: unknown;

  constructor(
    message: string,
    /** The exit code of the command. */
    readonly exitCode: ExitCode = ExitCode.error,
    /** What blocks it, or has stopped one of its steps. Empty if it has failed for another reason. */
    readonly findings: Finding[] = [],
  ) {
    super(message);
  }
}
