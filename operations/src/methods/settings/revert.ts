import { awaitApiServer } from '../../node/apiServer.js';
import { cordonedByUs } from '../../cluster/nodes.js';
import { holds } from '../../clients/kubernetesObjects.js';
import { writeTo } from '../../clients/talosWrites.js';
import { readNode } from '../../node/cordon.js';
import { renewDnsPods } from '../../drain/stayingPods.js';
import { refuseUnstartableVm } from '../../guards/possibleVm.js';
import { checkBeforeStop } from '../inPlace/beforeStop.js';
import type { NodeSteps } from '../../lifecycle/nodeSteps.js';
import { startKeptVm } from '../../lifecycle/stoppedVm.js';
import type { NodeInProgress, Undo } from '../../lease/leaseRecord.js';
import { releaseLease } from '../../lease/rolloutLease.js';
import type { Step } from '../../step/step.js';
import { bootProblems } from '../../node/nextBoot.js';
import { riskyChanges, takesEffect } from './differences.js';
import { awaitConfiguration, hasTakenApiDown, rebootWith, restartVm, whileHeld } from './machine.js';
import { MachineChecks } from './machineChecks.js';
import { stepsFor } from '../../runtime/contract/table.js';
import { ownMachine } from '../../node/ownMachine.js';

/** The step in the lease while a node gets new settings without a drain. */
export const APPLY_STEP = 'apply';
const NAME = 'take back';
/** Seconds. Static pods crash while their API server is down, and the kubelet pauses this long before it starts one again. */
const LONGEST_BACK_OFF = 300;

/** What a node had before its settings were changed. */
export interface PreviousSettings {
  /** Its machine configuration, a secret. Undefined: that was not changed. */
  configuration: string | undefined;
  /** Updates its VM. @param kept arguments that replace those of the stack file. */
  updateVm: (kept: Record<string, unknown>) => Promise<void>;
}

/** What a change of settings has done to a node in progress; undefined if the node has another kind of change. */
export function undoOf({ undo, step }: NodeInProgress): Undo | undefined {
  return undo ?? (step === APPLY_STEP ? {} : undefined);
}

/**
 * Gives a node its previous settings, returns it to service, and releases the lease, which this process must hold. Safe to
 * repeat.
 * @param check runs before the lease of a node that was not drained is released. @throws StepError.
 */
export async function revertSettings(
  steps: NodeSteps,
  undo: Undo,
  previous: PreviousSettings,
  check?: (step: Step) => Promise<void>,
): Promise<void> {
  await steps.phase('roll back', async () => {
    await restoreVm(steps, undo, previous);
    await steps.withoutLease(NAME, startKeptVm);
    await restoreConfiguration(steps, undo, previous.configuration);
  });
  if (undo.drained) {
    // The steps of a join read the lease.
    await steps.withoutLease(NAME, awaitStaticPods);
    await steps.join(stepsFor('machine'));
    return steps.undoDrain();
  }
  await steps.phase('health', () =>
    steps.withoutLease(NAME, async (step) => {
      await MachineChecks.minimal().awaitWorking(step, step.settings.nodeReadyTimeout);
      await awaitStaticPods(step);
      await check?.(step);
      await releaseLease(step);
    }),
  );
}

function awaitStaticPods(step: Step): Promise<void> {
  const nodeReadyTimeout = step.settings.nodeReadyTimeout + LONGEST_BACK_OFF;
  return awaitApiServer({ ...step, settings: { ...step.settings, nodeReadyTimeout } }, false);
}

async function restoreVm(steps: NodeSteps, { vm, restarts }: Undo, { updateVm }: PreviousSettings): Promise<void> {
  if (vm === undefined) return;
  if (restarts) await drainAgain(steps);
  await steps.withoutLease(NAME, async (step) => {
    if (restarts) await refuseUnstartableVm(step);
    step.report('its VM gets its previous settings');
    return (restarts ? restartVm : whileHeld)(step, () => updateVm(vm));
  });
}

async function restoreConfiguration(steps: NodeSteps, undo: Undo, previous: string | undefined): Promise<void> {
  // A machine that is cut off answers again when its trial has ended.
  const live = await steps.withoutLease(NAME, (step) =>
    awaitConfiguration(step, step.settings.nodeReadyTimeout + step.settings.healthTimeout),
  );
  const configuration = previous && (await steps.withoutLease(NAME, (step) => bootable(step, previous, live)));
  // In the direction of the change: a kernel module that it has added may stay loaded.
  const differences = configuration === undefined ? [] : riskyChanges(configuration, live);
  const mayHaveBooted = undo.drained === true && differences.some(takesEffect('unproven', 'next boot', 'new cluster'));
  // A disk cannot shrink again, and Talos uses its new space only after a boot.
  if (mayHaveBooted || differences.some(({ staged }) => staged) || (undo.grown && !undo.restarts)) {
    await drainAgain(steps);
    return steps.withoutLease(NAME, (step) => rebootWith(step, configuration));
  }
  if (configuration === undefined) return;
  const needsNewPods = undo.drained === true && differences.some(takesEffect('new pods'));
  if (needsNewPods) await drainAgain(steps);
  // Also without a difference: this ends a trial, and replaces a configuration that was staged for the next boot.
  await steps.withoutLease(NAME, async (step) => {
    await writeTo(ownMachine(step, whileHeld), 'applyConfiguration', configuration, 'no-reboot');
    step.report('it has its previous configuration again');
    if (!needsNewPods) return;
    await awaitStaticPods(step);
    await renewDnsPods(step);
  });
}

/** The previous configuration, unless the machine could not open its volumes with that. */
async function bootable({ session, node, report }: Step, previous: string, live: string): Promise<string> {
  if (!riskyChanges(previous, live).some(({ name }) => name.includes('VolumeConfig'))) return previous;
  const [problem] = await bootProblems(session.talos, node.address, previous);
  if (problem)
    report(`it keeps its new configuration, because the way back would fail at the next boot: ${problem.message}`);
  return problem ? live : previous;
}

/** A node that has failed the health checks has pods again. One that is not Ready could not end them. */
async function drainAgain(steps: NodeSteps): Promise<void> {
  const hasPods = await steps.withoutLease(NAME, async (step) => {
    const node = (await hasTakenApiDown(step)) ? undefined : await readNode(step);
    return node !== undefined && holds(node, 'Ready') && !(cordonedByUs(node) && node.spec?.unschedulable === true);
  });
  if (!hasPods) return;
  await steps.leave(stepsFor('drain'), { action: 'drain' });
  await steps.underLease('etcd', checkBeforeStop);
}
