import { TalosError, type RebootMode } from '../clients/talos.js';
import { proveMachine, writeTo } from '../clients/talosWrites.js';
import type { Settings } from '../runtime/contract/contract.js';
import { onError } from '../runtime/errors.js';
import { Refusal } from '../runtime/findings/refusal.js';
import { notResponding, type PollResult } from '../runtime/time/waiting.js';
import { expectWithin, waitFor, type Step } from '../step/step.js';
import { fenced } from '../lease/rolloutLease.js';
import { refuseFailingBoot } from './bootGuard.js';
import { ownMachine, refuseMovedMachine } from './ownMachine.js';

/** How talosctl ends if the installer has failed or never ran. After any other error, it may still be at work. */
const INSTALL_FAILED = /upgrade failed with exit code|error pulling upgrade image|error checking Talos version/;
const INSTALL_TRIES = 3;
/** Seconds after a lost answer for the machine to begin its reboot. */
const REBOOTS_WITHIN = 60;

/** For `catch`, in a wait for a machine that may be booting. */
export const whileTalosIsUnreachable = onError([TalosError], (error) => notResponding('its Talos API', error));

/**
 * `rollout.rebootMode` for a machine that works. Both `force` and `powercycle` go through the firmware, but `force` neither stops
 * etcd nor unmounts the disks, so only a stuck machine gets it.
 */
export function plannedRebootMode({ rebootMode }: Pick<Settings, 'rebootMode'>): Exclude<RebootMode, 'force'> {
  return rebootMode === 'force' ? 'powercycle' : rebootMode;
}

/** The boot id of the node's own machine. */
async function provenBoot({ session, node }: Step): Promise<string> {
  const bootId = await session.talos.bootId(node.address);
  await proveMachine(session.talos, node, bootId);
  return bootId;
}

/** Reboots the machine through Talos and waits until it has booted. The join checks later whether it is healthy. */
export async function rebootMachine(step: Step, mode: RebootMode, write = fenced): Promise<void> {
  const before = await provenBoot(step);
  await refuseFailingBoot(step);
  await writeTo(ownMachine(step, write), 'reboot', mode).catch((error: unknown) => {
    // Only the answer may be lost. Then the machine reboots, and must not get pods before that.
    if (!(error instanceof TalosError && error.trouble === 'unreachable')) throw error;
    step.report(`talosctl ended with: ${error.message}`, 'routine');
  });
  await awaitBoot(step, before);
}

/**
 * Installs another Talos and waits until the machine has booted. From Talos 1.13 on, the installer finishes without its
 * client, and only the client reboots the machine. So an installation with an unknown end is repeated.
 * @param note gets the boot in which the release may be installed, and an empty text if it certainly is not.
 */
export async function upgradeMachine(
  step: Step,
  image: string,
  write = fenced,
  note: (installBoot: string) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const before = await provenBoot(step);
  await refuseFailingBoot(step);
  await note(before);
  for (let tries = 1; ; tries++) {
    step.report(`installing ${image}`);
    try {
      await writeTo(ownMachine(step, write), 'upgrade', image, plannedRebootMode(step.settings));
      break;
    } catch (error) {
      if (!(error instanceof TalosError)) throw error;
      const hasFailed = INSTALL_FAILED.test(error.message);
      if (hasFailed && tries === 1 && error.trouble !== 'half-installed') await note('');
      if (hasFailed) throw error;
      step.report(`talosctl ended with: ${error.message}`);
      if (await beginsReboot(step, before)) break;
      if (tries === INSTALL_TRIES) throw error;
    }
  }
  await awaitBoot(step, before);
}

/** A machine that does not answer at the end may be rebooting, too. */
function beginsReboot(step: Step, before: string): Promise<boolean> {
  const { talos } = step.session;
  const { address } = step.node;
  let answers = false;
  const look = async (): Promise<PollResult<boolean>> => {
    try {
      const [now, { stage }] = await Promise.all([talos.bootId(address), talos.machineStatus(address)]);
      answers = true;
      if (now !== before || stage !== 'running') return { done: true };
    } catch (error) {
      if (!(error instanceof TalosError)) throw error;
      answers = false;
    }
    return { waiting: 'the machine has not begun its reboot yet' };
  };
  return waitFor(step, { timeout: REBOOTS_WITHIN, look, onTimeout: () => !answers });
}

/** Waits for a new boot id: the Talos API may still answer while the machine shuts down. */
async function awaitBoot(step: Step, before: string): Promise<void> {
  const { session, node, settings } = step;
  step.report('rebooting the machine');
  const look = async (): Promise<PollResult<void>> => {
    const now = await session.talos.bootId(node.address);
    if (now === before) return { waiting: 'the machine has not rebooted yet' };
    // Another machine at its address has another boot id, too.
    return { done: await proveMachine(session.talos, node, now) };
  };
  await expectWithin(step, {
    failure: 'The machine was not back from its reboot',
    setting: 'rollout.nodeReadyTimeout',
    timeout: settings.nodeReadyTimeout,
    look: () => look().catch(whileTalosIsUnreachable),
  }).catch(async (error: unknown) => {
    if (error instanceof Refusal) await refuseMovedMachine(step);
    throw error;
  });
}
