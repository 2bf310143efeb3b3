import { ownRecord, recordProgress, requireLease } from '../../lease/rolloutLease.js';
import type { TalosBuild } from '../../lease/leaseRecord.js';
import { isOwnInstaller } from '../../node/ownInstaller.js';
import { reportedSchematic } from '../../node/runningRelease.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { refusalsAbout } from '../../runtime/findings/refusal.js';
import { aboutNode } from '../../runtime/findings/subject.js';
import type { Step } from '../../step/step.js';

/** Milliseconds for which a machine may not answer after its installation without being suspected. */
export const BOOTS_WITHIN = 5 * 60_000;

const refusal = refusalsAbout('node');

/*
 * GRUB and sd-boot both keep two releases. An installation overwrites the entry that is not the default, whichever runs, and
 * makes it the default. Talos' own fallback and `talosctl rollback` swap the default. A boot from the menu changes nothing.
 * Talos does not report the default, so a machine that runs its previous release looks the same after all three. The lease
 * therefore records what would prove that the machine runs its default.
 */

/** Whether an installation may have left another release for the next boot than the one that the machine runs. */
export async function hasPendingInstallation(step: Step): Promise<boolean> {
  const { installBoot = '', defaultEntry } = (await ownRecord(step)) ?? {};
  if (installBoot === '') return false;
  const boot = await step.session.talos.bootId(step.node.address);
  if (boot === installBoot || defaultEntry === undefined) return true;
  return 'boot' in defaultEntry ? defaultEntry.boot !== boot : runsNoneOf(step, [defaultEntry]);
}

/** For a step that would reboot the machine into that release, or release the lease. @throws Refusal. */
export async function refusePendingInstallation(step: Step): Promise<void> {
  if (!(await hasPendingInstallation(step))) return;
  throw refusal('next-boot-fails', {
    ...aboutNode(step.node.name),
    message: `The next boot of ${step.node.name} may start another Talos than it runs now, because an installation was not finished.`,
    remedy: `To undo the upgrade, run ${proxOps('abort')}\nTo finish it, run ${proxOps('roll')}`,
  });
}

/**
 * Call before an installation.
 * @param upgrade its release, unless that is the way back. The boot menu has that one, so running it proves nothing.
 * @returns the `note` for `installRelease`. `isProvable`: a machine that runs `upgrade` later has it as its default.
 */
export async function prepareNotes(
  step: Step,
  upgrade?: TalosBuild,
): Promise<{ note: (boot: string) => Promise<void>; isProvable: boolean; isFirst: boolean }> {
  const { installBoot = '', defaultEntry: earlier } = (await requireLease(step)).progress;
  const isFirst = installBoot === '';
  const isRepeated = ({ talos, schematic }: TalosBuild): boolean =>
    earlier !== undefined && 'talos' in earlier && earlier.talos === talos && earlier.schematic === schematic;
  const isProvable = upgrade !== undefined && (isFirst ? await runsNoneOf(step, [upgrade]) : isRepeated(upgrade));
  const defaultEntry = isProvable ? { talos: upgrade.talos, schematic: upgrade.schematic } : undefined;
  // A run that has waited for its whole timeout suspects the release at once.
  const bootsUntil = (): number => step.ctx.clock.now() + Math.min(BOOTS_WITHIN, step.settings.nodeReadyTimeout * 1000);
  const note = (boot: string): Promise<void> =>
    recordProgress(
      step,
      boot === ''
        ? { installBoot, defaultEntry: earlier }
        : { installBoot: boot, defaultEntry, bootsUntil: bootsUntil() },
    );
  return { note, isProvable, isFirst };
}

/** Call only in the run that has installed this release, and has seen the reboot. */
export async function noteBooted(step: Step, installed: TalosBuild): Promise<void> {
  const boot = await step.session.talos.bootId(step.node.address);
  if (!(await runsNoneOf(step, [installed]))) await recordProgress(step, { defaultEntry: { boot } });
}

/** Whether the machine runs none of these. Of an own installer, it can only report the version. */
export async function runsNoneOf({ session, node }: Step, releases: TalosBuild[]): Promise<boolean> {
  const [version, extensions] = await Promise.all([
    session.talos.version(node.address),
    session.talos.extensions(node.address),
  ]);
  const image = reportedSchematic(extensions);
  const mayBeIt = (schematic: string): boolean =>
    image === undefined || isOwnInstaller(schematic) || schematic === image;
  return !releases.some(({ talos, schematic }) => talos === version && mayBeIt(schematic));
}
