import { storeOf } from '../storage/guard.js';
import type { HeldSetting, Setting } from '../storage/backend.js';
import type { Step } from '../step/step.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { counted } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('storage');

/**
 * Changes the settings with which storage systems would copy or delete data while the node is away. Their old values are
 * in the lease before the first change, so that any later run can restore them.
 */
export async function holdSettings(step: Step, wanted: readonly Setting[]): Promise<void> {
  const { progress } = await requireLease(step);
  const held = [...(progress.held ?? [])];
  for (const setting of wanted.filter((one) => !held.some((other) => isSame(one, other)))) {
    const was = await storeOf(setting).readSetting(step.session, setting);
    if (was !== undefined && !equal(was, setting.away)) held.push({ ...setting, was });
  }
  if (held.length === 0) return;
  await recordProgress(step, { held });
  for (const setting of held) await change(step, setting, setting.away);
  const names = [...new Set(held.map((setting) => `${setting.system} ${nameOf(setting)}=${setting.away}`))].join(', ');
  step.report(`${counted(held.length, 'storage setting')} changed until its copies are complete again: ${names}`);
}

/** Changes the settings again that have their old value. See `SettingStore.restoresItself`. */
export async function keepHolding(step: Step): Promise<void> {
  for (const setting of (await requireLease(step)).progress.held ?? []) {
    const { restoresItself, writeSetting } = storeOf(setting);
    if (restoresItself && (await hasValue(step, setting, setting.was)))
      await fenced(step, () => writeSetting(step.session, setting, setting.away));
  }
}

/** Restores the old values. A setting that someone has changed since stays as it is. */
export async function restoreSettings(step: Step): Promise<void> {
  const { progress } = await requireLease(step);
  if (!progress.held?.length) return;
  for (const setting of progress.held)
    if (await hasValue(step, setting, setting.away)) await change(step, setting, setting.was);
  await recordProgress(step, { held: [] });
  step.report(`${counted(progress.held.length, 'storage setting')} restored`);
}

/** LINSTOR may answer with an error although it has made the change, so the value is read again. */
async function change(step: Step, setting: HeldSetting, value: string | null): Promise<void> {
  const { readSetting, writeSetting } = storeOf(setting);
  await fenced(step, () => writeSetting(step.session, setting, value));
  const now = await readSetting(step.session, setting);
  if (now === undefined || equal(now, value)) return;
  const { system, object, key } = setting;
  throw refusal('step-failed', {
    object,
    message: `${system} did not keep a setting: ${key} of ${object} has ${now ?? 'no value'} instead of ${value ?? 'no value'}.`,
    remedy: { fix: 'find out what sets it back, for example a GitOps tool' },
  });
}

async function hasValue({ session }: Step, setting: Setting, value: string | null): Promise<boolean> {
  const now = await storeOf(setting).readSetting(session, setting);
  return now !== undefined && equal(now, value);
}

/** A setting that is a separate object has that object's name. */
function nameOf({ object, key }: Setting): string {
  return key === 'value' ? object.slice(object.indexOf('/') + 1) : key;
}

function isSame(one: Setting, other: Setting): boolean {
  return one.system === other.system && one.object === other.object && one.key === other.key;
}

/** LINSTOR writes true and True. */
function equal(one: string | null, other: string | null): boolean {
  return one?.toLowerCase() === other?.toLowerCase();
}
