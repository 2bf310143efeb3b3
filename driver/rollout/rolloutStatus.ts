import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { keepDriversOff } from '@prox-ops/operations/drain/otherRunners';
import { allowDrivers, reportRolloutStatus } from '@prox-ops/operations/lease/rolloutStatus';
import { ExitCode } from '../run/exit';
import type { RunLog } from '../run/runLog';
import { bestEffort } from './bestEffort';

/** The condition's reason when a run has ended. */
const REASONS: Partial<Record<ExitCode, string>> = {
  [ExitCode.ok]: 'Done',
  [ExitCode.interrupted]: 'Interrupted',
  [ExitCode.blocked]: 'Blocked',
  [ExitCode.restored]: 'PutBack',
  [ExitCode.outOfService]: 'NodeOut',
};

/**
 * Reports the rollout's state in the cluster, as a condition of the driver's namespace, and keeps the next driver off
 * the node that this one runs on.
 */
export class RolloutStatus {
  private readonly began = Date.now();

  constructor(
    private readonly kubernetes: Kubernetes,
    private readonly run: { log: RunLog; runId: string },
  ) {}

  async reportStart(nodes: number): Promise<void> {
    await this.report('Rolling', `${nodes} node(s) to go`);
  }

  /** @param names of one node, or of all nodes of a batch. */
  async reportReplacement(names: string, index: number, of: number): Promise<void> {
    await this.report('Rolling', `${names}, ${index + 1} of ${of}`);
  }

  async reportHandover(message: string): Promise<void> {
    await this.report('HandedOver', message);
  }

  async reportEnd(exitCode: ExitCode, message: string, isPaused = false): Promise<void> {
    await this.report(isPaused ? 'Paused' : (REASONS[exitCode] ?? 'Failed'), message, false);
  }

  /** Keeps the next driver off our node. @returns false when it was kept off already, and yet we run there. */
  keepDriversOff(node: string): Promise<boolean> {
    return keepDriversOff(this.kubernetes, node, this.run.runId);
  }

  /** Allows drivers on every node again. @returns false when the Kubernetes API did not answer. */
  allowDrivers(): Promise<boolean> {
    return bestEffort(this.run.log, 'nodes', () => allowDrivers(this.kubernetes), 'The next run removes its labels');
  }

  private async report(reason: string, message: string, inProgress = true): Promise<void> {
    const since = inProgress ? this.began : Date.now();
    const condition = { inProgress, reason, message: `run ${this.run.runId}: ${message}`, since };
    await bestEffort(this.run.log, 'condition', () => reportRolloutStatus(this.kubernetes, condition));
  }
}
