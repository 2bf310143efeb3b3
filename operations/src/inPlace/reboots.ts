import { TalosError, type RebootMode } from '../clients/talos.js';
import { messageOf } from '../runtime/errors.js';
import type { Look } from '../runtime/waiting.js';
import { expectWithin, type Step } from '../lifecycle/step.js';
import { fenced } from '../lease/rolloutLease.js';

/** Reboots the machine through Talos and waits until it has booted. The join checks later whether it is healthy. */
export async function rebootMachine(step: Step, mode: RebootMode, write = fenced): Promise<void> {
  await rebootAndWait(step, () => step.session.talos.reboot(step.node.address, mode), write);
}

/**
 * Installs another Talos and waits until the machine has booted. If the installer fails, this throws and the machine is
 * unchanged: it reboots only after a successful installation.
 */
export async function upgradeMachine(step: Step, image: string, write = fenced): Promise<void> {
  step.report(`installing ${image}`);
  await rebootAndWait(step, () => step.session.talos.upgrade(step.node.address, image), write);
}

/** Waits for a new boot id: the Talos API may still answer while the machine shuts down. */
async function rebootAndWait(step: Step, act: () => Promise<void>, write = fenced): Promise<void> {
  const { session, node, settings } = step;
  const before = await session.talos.bootId(node.address);
  await write(step, act).catch((error: unknown) => {
    // Only the answer may be lost. Then the machine reboots, and must not get pods before that.
    if (!(error instanceof TalosError && error.trouble === 'unreachable')) throw error;
    step.report(`talosctl ended with: ${error.message}`);
  });
  step.report('rebooting the machine');
  const look = async (): Promise<Look<void>> => {
    try {
      const now = await session.talos.bootId(node.address);
      return now === before ? { waiting: 'the machine to reboot' } : { done: undefined };
    } catch (error) {
      if (!(error instanceof TalosError)) throw error;
      return { waiting: `its Talos API: ${messageOf(error)}` };
    }
  };
  await expectWithin(step, {
    expected: 'the machine to reboot',
    setting: 'rollout.nodeReadyTimeout',
    timeout: settings.nodeReadyTimeout,
    look,
  });
}
