import type { RebootMode } from '@prox-ops/operations/clients/talos';
import { Reboot } from '@prox-ops/operations/methods/inPlace/inPlace';
import { plannedRebootMode } from '@prox-ops/operations/node/reboots';
import { changeNodes } from '@prox-ops/operations/procedure/changeNodes';
import { ExitCode } from '../../run/exit';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { requirePreflight } from '../guards/blockers';
import { procedureRun, stepOptions } from '../node/procedureRun';
import type { RunningNode } from '../node/runningNode';
import { CLUSTER_ONLY, type Session } from '../common/run';
import { readRolloutContext } from '../../plan/rolloutContext';
import { permissionsUpTo } from '../../plan/permissions';
import { runProposal } from './frame';
import { StackView } from '../../engine/view';
import { EMPTY_PLAN } from '../../plan/rollPlan';
import { absencesOf } from '../../plan/preflightRequest';

export interface RebootOptions {
  /** Default: rollout.rebootMode. */
  mode?: RebootMode;
  /** Seconds for the machine to boot and its node to be Ready. Default: rollout.nodeReadyTimeout. */
  timeout?: number;
}

/** Drains a node, reboots it through Talos and returns it to service. */
export async function rebootNode(
  session: Session,
  { config, planned, inputs }: RunningNode,
  { mode, timeout }: RebootOptions,
  confirm: (question: string) => Promise<boolean>,
): Promise<ExitCode> {
  const { stack, signal } = session;
  const { name, role } = planned;
  const { talos } = inputs.release;
  const context = await readRolloutContext(new StackView(stack), 'causes');
  const away = absencesOf('reboot', [{ node: inputs.node, talos }]);
  await requirePreflight(session, { ...EMPTY_PLAN, command: 'reboot', ...away }, context);
  const proposal = {
    command: 'reboot',
    again: `reboot ${name}`,
    changes: [{ name, role, from: talos, to: talos }],
    permissions: permissionsUpTo([name], 'stop'),
    basis: CLUSTER_ONLY,
    confirm: async () => !signal.aborted && confirm(`Drain ${name}, reboot it and uncordon it?`),
  };
  const settings = { ...inputs.settings, ...(timeout !== undefined && { nodeReadyTimeout: timeout }) };
  const stop = await runProposal(session, proposal, async (confirmed) => {
    const reboot = new Reboot(
      { ...inputs, settings },
      stepOptions(confirmed, name),
      mode ?? plannedRebootMode(settings),
    );
    await changeNodes([reboot], procedureRun(confirmed, proposal.changes, 'rebooted'));
    // A rollout that has found the lease held leaves Flux to its holder.
    await cleanUpAfterCrash(session, config);
  });
  return stop?.exitCode ?? ExitCode.ok;
}
