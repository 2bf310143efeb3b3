import type { Talos } from '../../clients/talos.js';
import { volumeIdOf } from '../../clients/talosVolumeSettings.js';
import { problemsOfVolumes } from '../../node/nextBoot.js';
import { findingsAbout, type Finding } from '../../runtime/findings/finding.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { person } from '../../runtime/findings/ways.js';
import { PERMANENT, riskyChanges, takesEffect, type SettingChange } from './differences.js';
import { unlessDown, withRetry, type AskedMachine } from '../../node/unlessDown.js';

export const isPermanent = takesEffect(...PERMANENT);

export interface MachineToAsk extends Partial<AskedMachine> {
  talos: Talos;
  address: string;
  /** Their addresses. */
  controlPlanes: readonly string[];
}

/**
 * Like `riskyChanges`, but a permanent setting may change to what the cluster or the volume really has. Two examples: the owner
 * has migrated the pod subnet with talosctl, and the stack file follows. Or a volume fails under a setting that never fitted it,
 * and the stack file reverts that setting. A machine that is known to be down proves nothing, so its changes stay permanent.
 * @throws Refusal if this machine does not answer although it may be up. Otherwise, a timeout could get its disk replaced.
 */
export async function changesOn(machine: MachineToAsk, before: string, after: string): Promise<SettingChange[]> {
  const changes = riskyChanges(before, after);
  if (!changes.some(isPermanent)) return changes;
  const { talos, address, controlPlanes, name: node = address, isDown = () => Promise.resolve(false) } = machine;
  const differencesOn = async (one: string): Promise<SettingChange[]> =>
    riskyChanges(await talos.machineConfiguration(one), after);
  // Without any answer, such a change is refused.
  const asked = changes.some(takesEffect('new cluster')) ? [address, ...controlPlanes] : [];
  const inCluster = await Promise.all(asked.map((one) => withRetry(() => differencesOn(one)).catch(() => undefined)));
  // One request at a time, so that a slow machine answers each within its limit.
  const ask = <T>(read: () => Promise<T>): Promise<T | undefined> =>
    unlessDown({ name: node, isDown }, 'whether its volumes fit the new settings', read);
  const volumes = changes.some(takesEffect('new disk', 'new volume'))
    ? await ask(() => talos.volumes(address))
    : undefined;
  const own = volumes && (await ask(() => differencesOn(address)));
  const problemsBefore = volumes && (await ask(() => problemsOfVolumes(talos, address, volumes, before)));
  const problemsAfter = volumes && (await ask(() => problemsOfVolumes(talos, address, volumes, after)));
  return changes.map((change): SettingChange => {
    const { name, effect } = change;
    // Undefined: the machine has not answered.
    const hasNewValue = (differences: SettingChange[] | undefined): boolean =>
      differences !== undefined && !differences.some((one) => one.name === name && isPermanent(one));
    if (effect === 'new cluster')
      return inCluster.some(hasNewValue)
        ? { ...change, effect: 'next boot', because: 'its pods must follow the cluster' }
        : change;
    const id = volumeIdOf(name);
    const isWrong =
      problemsBefore?.some(({ volume }) => volume === id) ||
      volumes?.some((one) => one.id === id && one.phase === 'failed');
    const fits = problemsAfter?.every(({ volume }) => volume !== id) === true;
    // No new disk is needed if the volume fits the new setting, and either never fitted the old one or has the new one already.
    return isPermanent(change) && fits && (isWrong || hasNewValue(own)) ? { ...change, effect: 'at once' } : change;
  });
}

const MIGRATE_MANUALLY = 'build a new cluster, or migrate with talosctl first and change the stack file afterwards.';

/** Why a node must not get these changes. @param newDisk whether it gets one in this run, could get one, or never can. */
export function settingRefusals(
  node: string,
  changes: SettingChange[],
  newDisk: 'now' | 'possible' | 'never',
): Finding[] {
  const refused = changes.filter(
    (change) => isPermanent(change) && (change.effect !== 'new disk' || newDisk !== 'now'),
  );
  return refused.map(({ name, effect, because, instead }) => {
    const ofDisk =
      newDisk === 'never'
        ? 'remove the node, reset the machine, and add it again.'
        : `give it a new VM: ${proxOps('roll')}`;
    return findingsAbout('node').blocker('setting-permanent', {
      node,
      object: name,
      message: `${name} cannot change on the running node ${node}, because ${because}.`,
      next: person(
        `Undo that change of the stack file, or ${instead ?? (effect === 'new disk' ? ofDisk : MIGRATE_MANUALLY)}`,
      ),
    });
  });
}
