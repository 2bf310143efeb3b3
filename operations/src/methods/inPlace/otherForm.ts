import type { fenced } from '../../lease/rolloutLease.js';
import { writeTo } from '../../clients/talosWrites.js';
import { upgradeMachine } from '../../node/reboots.js';
import { messageOf } from '../../runtime/errors.js';
import { named } from '../../runtime/words.js';
import { refusalsAbout } from '../../runtime/findings/refusal.js';
import { aboutNode } from '../../runtime/findings/subject.js';
import type { Step } from '../../step/step.js';
import { forOlderTalos } from '../../talosForm/documents.js';
import { readsNewForm } from '../../talosForm/newParts.js';
import { riskyChanges, takesEffect } from '../settings/differences.js';
import { rebootWith, whileHeld } from '../settings/machine.js';
import { isPermanent } from '../settings/permanent.js';
import { forPlatform } from './platform.js';
import { ownMachine } from '../../node/ownMachine.js';

const refusal = refusalsAbout('version');

/**
 * The machine's configuration, and the same without what this release cannot read; undefined if it can read all.
 * @throws Refusal if the machine cannot do without those parts.
 */
export async function readableBy(
  { session, node }: Step,
  talos: string,
): Promise<Record<'live' | 'readable', string> | undefined> {
  if (readsNewForm(talos)) return undefined;
  const live = await session.talos.machineConfiguration(node.address);
  const readable = forOlderTalos(live);
  // A patch release may know more than the renderer, and then the next one does, too.
  if (readable === live || !readsNewForm(await session.talos.version(node.address))) return undefined;
  const needed = riskyChanges(live, readable).filter(isPermanent);
  if (needed.length === 0) return { live, readable };
  const found = named(needed.map(({ name }) => name));
  throw refusal('configuration-refused', {
    ...aboutNode(node.name),
    message: `${node.name} cannot return to Talos ${talos}, because that cannot read its ${found}.`,
    expected: `a machine configuration that Talos ${talos} reads`,
    found,
    remedy: 'keep the node on Talos v1.14 or newer',
  });
}

/**
 * Like `upgradeMachine`. The installer of an older release refuses what it cannot read, and so would its boot. So those
 * settings are removed first. They return only if the release is certainly not installed.
 */
export async function installRelease(
  step: Step,
  { talos, image: given }: { talos: string; image: string },
  write: typeof fenced,
  note?: (installBoot: string) => Promise<void>,
): Promise<void> {
  const image = await forPlatform(step, given);
  const forms = await readableBy(step, talos);
  if (!forms) return upgradeMachine(step, image, write, note);
  const apply = (text: string): Promise<void> =>
    writeTo(ownMachine(step, write), 'applyConfiguration', text, 'no-reboot');
  let mayBeInstalled = false;
  // While the settings are missing, the lease must show an installation: after a kill, that makes a run return them.
  await note?.(await step.session.talos.bootId(step.node.address));
  step.report(`removing the settings that Talos ${talos} cannot read`);
  try {
    await apply(forms.readable);
    await upgradeMachine(step, image, write, (boot) => Promise.resolve(void (mayBeInstalled = boot !== '')));
  } catch (error) {
    if (!mayBeInstalled)
      await apply(forms.live)
        .then(() => note?.(''))
        .catch((cause: unknown) => step.report(`the removed settings could not be set again: ${messageOf(cause)}`));
    throw error;
  }
}

/** Whether the machine has this configuration, but for the parts that were removed for a release that it does not run. */
export async function lacksNewParts({ session, node }: Step, configuration: string | undefined): Promise<boolean> {
  if (configuration === undefined) return false;
  const readable = forOlderTalos(configuration);
  if (riskyChanges(readable, configuration).length === 0) return false;
  if (!readsNewForm(await session.talos.version(node.address))) return false;
  return riskyChanges(await session.talos.machineConfiguration(node.address), readable).length === 0;
}

/** Call after an upgrade, while the node is still drained. @param configuration with what its earlier release could not read. */
export async function addNewParts(step: Step, configuration: string): Promise<void> {
  const { session, node } = step;
  const changes = riskyChanges(await session.talos.machineConfiguration(node.address), configuration);
  if (changes.length === 0) return;
  step.report(`applying ${named(changes.map(({ name }) => name))}, which Talos can read now`);
  if (!changes.every(takesEffect('at once', 'new pods'))) return rebootWith(step, configuration);
  // If this is the only control plane, no API server answers yet.
  await writeTo(ownMachine(step, whileHeld), 'applyConfiguration', configuration, 'no-reboot');
}
