import { probeOnRequest } from '@prox-ops/operations/checks/networkProbes';
import { ownChecks } from '@prox-ops/operations/checks/own/ownChecks';
import { awaitHealthy, CHECKS, runChecks, type HealthReport } from '@prox-ops/operations/checks/runner';
import { connect } from '@prox-ops/operations/clients/session';
import { realClock } from '@prox-ops/operations/runtime/clock';
import { userVolumesCheck } from '@prox-ops/operations/checks/userVolumes';
import { clusterAccess, settingsOfSteps } from '../../engine/access';
import type { ReadableStack } from '../../engine/directRead';
import { ExitCode } from '../../run/exit';
import { watchInterrupts } from '../../run/interrupts';
import { readableStack } from '../../engine/project';
import { stackConfig } from '../../stack/stackFile';
import { checksText } from '../../show/checks';
import { projectFrom, type CommonOptions } from './options';

/**
 * `prox-ops health`: runs the health checks that follow each replacement, once or until they pass. Its only change is a
 * Job that tests the network, which is deleted at the end, also after Ctrl-C.
 */
export async function healthCommand(options: CommonOptions & { wait?: boolean }): Promise<ExitCode> {
  const stack = readableStack(projectFrom(options));
  return interruptible(async (signal) => {
    const report = await healthOf(stack, { wait: options.wait === true, probe: true, signal });
    if (signal.aborted) return ExitCode.interrupted;
    process.stdout.write(`${options.json === true ? JSON.stringify(report, null, 2) : checksText(report)}\n`);
    return report.ok ? ExitCode.ok : ExitCode.blocked;
  });
}

export interface HealthOptions {
  /** Repeat the checks until they pass, for at most rollout.healthTimeout. */
  wait?: boolean;
  /** Also test the network of one worker with a Job. */
  probe?: boolean;
  signal?: AbortSignal;
}

export async function healthOf(stack: ReadableStack, options: HealthOptions = {}): Promise<HealthReport> {
  const { wait = false, probe = false, signal = new AbortController().signal } = options;
  const config = await stackConfig(stack);
  const access = await clusterAccess(stack, config);
  const session = await connect(access, realClock);
  const context = {
    session,
    access,
    settings: settingsOfSteps(stack, config),
    clock: realClock,
    ...(probe && { probe: probeOnRequest(session, access, signal) }),
  };
  const checks = [...CHECKS, userVolumesCheck, ...ownChecks(context.settings)];
  if (!wait) return runChecks(context, checks);
  return awaitHealthy(context, { signal, checks, report: (message) => void process.stderr.write(`${message}\n`) });
}

/** After the first Ctrl-C, cleans up and stops. The second one stops at once. */
async function interruptible(act: (signal: AbortSignal) => Promise<ExitCode>): Promise<ExitCode> {
  const interrupts = watchInterrupts(
    () => undefined,
    () => process.exit(ExitCode.interrupted),
  );
  try {
    return await act(interrupts.signal);
  } catch (error) {
    if (interrupts.signal.aborted) return ExitCode.interrupted;
    throw error;
  } finally {
    interrupts.close();
  }
}
