import { ProxmoxError } from '../clients/proxmox/client.js';
import { reattachAndStart } from '../dataDisk/handOver.js';
import { whileTalosIsUnreachable } from '../node/reboots.js';
import { onError } from '../runtime/errors.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { expectWithin, type Step } from '../step/step.js';
import { userOf } from '../storageSteps/stepFate.js';
import { powerOn } from '../vm/machinePower.js';
import { plannedVm } from '../vm/plannedVm.js';
import { recordedCustody } from '../dataDisk/custody.js';

/**
 * Starts a VM that was stopped for its deletion and still exists. Needs no lease, because the API may be off with this VM.
 * Safe to repeat. @returns whether it was off.
 */
export async function startStoppedVm(step: Step): Promise<boolean> {
  const { node, session, report } = step;
  if (!(await isStopped(step))) return false;
  // A VM that owned its data disk may have handed it over already.
  if (recordedCustody(node) === 'none') return start(step).then(() => true);
  await reattachAndStart(session.proxmox.writer, userOf(step, node));
  report('VM started');
  return true;
}

/**
 * Starts a VM that has stopped during a change that keeps it, for example with its host, and waits for its Talos. Neither the
 * change nor its way back can continue without the machine. Safe to repeat.
 */
export async function startKeptVm(step: Step): Promise<void> {
  if (!(await isStopped(step))) return;
  await start(step);
  await waitForBoot(step);
}

/** Like `startStoppedVm`, and waits for Talos. For a new VM that was Ready before it stopped: its remaining steps need Talos. */
export async function startJoiningVm(step: Step): Promise<boolean> {
  const wasOff = await startStoppedVm(step);
  if (wasOff) await waitForBoot(step);
  return wasOff;
}

async function waitForBoot(step: Step): Promise<void> {
  const look = (): Promise<PollResult<true>> =>
    step.session.talos
      .machineStatus(step.node.address)
      .then(
        ({ stage }) => (stage === 'running' ? { done: true } : { waiting: `it is ${stage}` }),
        whileTalosIsUnreachable,
      );
  await expectWithin(step, { failure: 'The machine did not come back', timeout: step.settings.nodeReadyTimeout, look });
}

/** A VM that runs returns to service without Proxmox. */
async function isStopped(step: Step): Promise<boolean> {
  const { node, session } = step;
  if (node.metal) return false;
  return (await session.proxmox.isOff(node.vmId).catch(onError([ProxmoxError], () => false))) && plannedVm(step);
}

function start({ node, session: { talos, proxmox }, ctx, report }: Step): Promise<void> {
  return powerOn({ node, talos, proxmox, clock: ctx.clock, report, write: (act) => act() }, proxmox);
}
