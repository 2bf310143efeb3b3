import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { keepDriversOff } from '@prox-ops/operations/drain/otherRunners';
import { allowDrivers, reportRolloutStatus } from '@prox-ops/operations/lease/rolloutStatus';
import type { StackConfig } from '../../../config/schema';
import { connectKubernetes } from '../../engine/access/access';
import { ExitCode } from '../../run/exit';
import { bestEffort } from '../common/bestEffort';
import { FluxSuspension } from './fluxSuspension';
import { readLease, isLeaseHeldByAnotherRun } from '../common/lease';
import type { Result } from '../common/outcome';
import type { ReadableStack } from '../../engine/state/directRead';
import type { Session } from '../common/run';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';

/** The condition's reason when a run has ended. */
const REASONS: Partial<Record<ExitCode, string>> = {
  [ExitCode.ok]: 'Done',
  [ExitCode.interrupted]: 'Interrupted',
  [ExitCode.blocked]: 'Blocked',
  [ExitCode.restored]: 'PutBack',
  [ExitCode.outOfService]: 'NodeOut',
};

/**
 * What a run leaves in the cluster while it lasts: its state, as a condition of the driver's namespace, suspended
 * Kustomizations, and labels that keep the next driver off the node that this one runs on.
 */
export class RolloutStatus {
  readonly flux: FluxSuspension;
  private readonly began = Date.now();

  constructor(
    private readonly kubernetes: Kubernetes,
    private readonly run: Pick<Session, 'log' | 'runId'>,
  ) {
    this.flux = new FluxSuspension(kubernetes, run);
  }

  rolling(message: string): Promise<void> {
    return this.report('Rolling', message);
  }

  /** Keeps the next driver off our node. @returns false when it was kept off already, and yet we run there. */
  keepDriversOff(node: string): Promise<boolean> {
    return keepDriversOff(this.kubernetes, node, this.run.runId);
  }

  /** Resumes Flux, allows drivers on every node again, and reports why the run ended. Also after a crashed run. */
  async end({ exitCode, outcome, message = outcome }: Result): Promise<void> {
    // The next driver continues this rollout: Flux stays suspended.
    if (exitCode === ExitCode.handedOver) return this.report('HandedOver', message);
    if (!(await this.flux.resume())) return;
    const allow = (): Promise<unknown> => allowDrivers(this.kubernetes);
    if (!(await bestEffort(this.run.log, 'nodes', allow, 'The next run removes the labels of this one.'))) return;
    await this.report(outcome === 'paused' ? 'Paused' : (REASONS[exitCode] ?? 'Failed'), message, false);
  }

  private async report(reason: string, message: string, inProgress = true): Promise<void> {
    const since = inProgress ? this.began : Date.now();
    const condition = { inProgress, reason, message: `run ${this.run.runId}: ${message}`, since };
    await bestEffort(this.run.log, 'condition', () => reportRolloutStatus(this.kubernetes, condition));
  }
}

/**
 * Cleans up after a crashed run if this one replaces no node. Best effort.
 * @param result to report in the cluster. Undefined: a blocked run only resumes Flux, and changes nothing else.
 */
export async function cleanUpAfterCrash(
  run: Pick<Session, 'log' | 'runId'> & { stack: ReadableStack },
  config: StackConfig,
  result?: Result,
): Promise<void> {
  const cleanUp = async (): Promise<void> => {
    if (await isLeaseHeldByAnotherRun(run, readLease)) return;
    const status = new RolloutStatus(await connectKubernetes(run.stack, config), run);
    await (result ? status.end(result) : status.flux.resume());
  };
  const left = `What a run has suspended in Flux stays suspended until ${proxOps('roll')}`;
  await bestEffort(run.log, 'cluster', cleanUp, left);
}
