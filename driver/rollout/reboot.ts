import type { InPlaceChange } from '@prox-ops/operations';
import { ExitCode } from '../run/exit';
import type { RunningNode } from './runningNode';
import { InPlaceUpdate } from './inPlaceUpdate';
import type { ReplacementOptions } from './update';
import type { Outcome } from '../run/runLog';
import { logNode } from './phaseTracker';

export type RebootMode = Extract<InPlaceChange, { kind: 'reboot' }>['mode'];

export interface RebootOptions {
  mode: RebootMode;
  /** Seconds for the machine to boot and its node to be Ready. Default: rollout.nodeReadyTimeout. */
  timeout?: number;
}

const EXIT_CODES: Partial<Record<Outcome, ExitCode>> = {
  rebooted: ExitCode.ok,
  refused: ExitCode.blocked,
  locked: ExitCode.held,
  restored: ExitCode.restored,
};

/** Drains a node, reboots it through Talos and returns it to service. */
export async function rebootNode(
  run: ReplacementOptions,
  { planned, inputs }: RunningNode,
  { mode, timeout }: RebootOptions,
): Promise<ExitCode> {
  const { log, runId, holder, stack, signal } = run;
  const { name, role } = planned;
  const { talos } = inputs.release;
  const nodes = [{ name, role, from: talos, to: talos }];
  log.emit({ type: 'run.started', runId, command: 'reboot', stack: stack.name, holder, nodes });
  const settings = { ...inputs.settings, ...(timeout !== undefined && { nodeReadyTimeout: timeout }) };
  const outcome = await logNode(log, { name, from: talos, to: talos }, [0, 1], async () => {
    const change = { kind: 'reboot', mode } as const;
    const { outcome: found, message } = await new InPlaceUpdate(run, name).changeMachine(
      { ...inputs, settings },
      change,
    );
    return { outcome: found === 'changed' ? 'rebooted' : found, message };
  });
  const exitCode = EXIT_CODES[outcome] ?? ExitCode.outOfService;
  return exitCode === ExitCode.restored && signal.aborted ? ExitCode.interrupted : exitCode;
}
