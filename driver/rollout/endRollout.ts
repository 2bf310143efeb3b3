import type { StackConfig } from '../../config/schema';
import { connectKubernetes } from '../engine/access';
import { ExitCode, messageOf } from '../run/exit';
import { FluxSuspension } from './fluxSuspension';
import { isLeaseHeldByAnotherRun } from './lease';
import { RolloutStatus } from './rolloutStatus';
import type { ReplacementOptions } from './update';

/**
 * Resumes Flux, allows drivers on every node again, and reports why the run ended. Also cleans up after a crashed run.
 */
export async function endRollout(
  flux: FluxSuspension,
  status: RolloutStatus,
  exitCode: ExitCode,
  message: string,
  isPaused = false,
): Promise<void> {
  // The next driver continues this rollout: Flux stays suspended.
  if (exitCode === ExitCode.handedOver) return status.reportHandover(message);
  if (!(await flux.resume())) return;
  if (!(await status.allowDrivers())) return;
  await status.reportEnd(exitCode, message, isPaused);
}

/**
 * Cleans up after a crashed run if this one replaces no node. Best effort.
 * @param message to report in the cluster. Undefined: a blocked run only resumes Flux, and changes nothing else.
 */
export async function cleanUpAfterCrash(
  run: Pick<ReplacementOptions, 'stack' | 'log' | 'runId'>,
  config: StackConfig,
  message?: string,
  isPaused = false,
): Promise<void> {
  if (await isLeaseHeldByAnotherRun(run)) return;
  try {
    const kubernetes = await connectKubernetes(run.stack, config);
    const flux = new FluxSuspension(kubernetes, run);
    if (message === undefined) await flux.resume();
    else await endRollout(flux, new RolloutStatus(kubernetes, run), ExitCode.ok, message, isPaused);
  } catch (error) {
    const why = messageOf(error);
    run.log.emit({ type: 'notice', subject: 'cluster', message: why });
  }
}
