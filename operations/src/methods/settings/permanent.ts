import type { Talos } from '../../clients/talos.js';
import { volumeIdOf } from '../../clients/talosVolumeSettings.js';
import { bootProblems } from '../../node/nextBoot.js';
import { findingsAbout, type Finding } from '../../runtime/finding.js';
import { proxOps } from '../../runtime/remedy.js';
import { riskyChanges, takesEffect, type SettingChange } from './differences.js';

/** What a cluster or a disk keeps from its first day. */
export const isPermanent = takesEffect('new disk', 'new volume', 'new cluster');

export interface Machine {
  talos: Talos;
  address: string;
  /** Their addresses. */
  controlPlanes: readonly string[];
}

/**
 * Like `riskyChanges`, but a permanent setting may change to what the cluster or the volume really has. That repairs a node,
 * and lets the stack file follow a migration by hand. A machine that does not answer proves nothing.
 */
export async function changesOn(machine: Machine, before: string, after: string): Promise<SettingChange[]> {
  const changes = riskyChanges(before, after);
  if (!changes.some(isPermanent)) return changes;
  const { talos, address, controlPlanes } = machine;
  const unknown = (): undefined => undefined;
  const asked = [address, ...(changes.some(takesEffect('new cluster')) ? controlPlanes : [])];
  const [own, ...others] = await Promise.all(
    asked.map((one) => talos.machineConfiguration(one).then((live) => riskyChanges(live, after), unknown)),
  );
  const [volumes = [], problems = [], nextProblems] =
    (await Promise.all([
      talos.volumes(address),
      bootProblems(talos, address, before),
      bootProblems(talos, address, after),
    ]).catch(unknown)) ?? [];
  return changes.map((change): SettingChange => {
    const { name, effect } = change;
    const hasIt = (left: SettingChange[] | undefined): boolean =>
      left?.some((one) => one.name === name && isPermanent(one)) === false;
    if (effect === 'new cluster')
      return [own, ...others].some(hasIt)
        ? { ...change, effect: 'next boot', because: 'its pods must follow the cluster' }
        : change;
    const id = volumeIdOf(name);
    const isWrong =
      problems.some(({ volume }) => volume === id) || volumes.some((one) => one.id === id && one.phase === 'failed');
    const fits = nextProblems?.every(({ volume }) => volume !== id) === true;
    return isPermanent(change) && fits && (isWrong || hasIt(own)) ? { ...change, effect: 'at once' } : change;
  });
}

const BY_HAND = 'build a new cluster, or migrate with talosctl first and change the stack file afterwards';

/** Why a node must not get these changes. @param newDisk whether it gets one in this run, could get one, or never can. */
export function refusals(node: string, changes: SettingChange[], newDisk: 'now' | 'possible' | 'never'): Finding[] {
  const refused = changes.filter(
    (change) => isPermanent(change) && (change.effect !== 'new disk' || newDisk !== 'now'),
  );
  return refused.map(({ name, effect, because, instead }) => {
    const ofDisk =
      newDisk === 'never'
        ? 'remove the node, reset the machine, and add it again'
        : `give it a new VM: ${proxOps('roll')}`;
    return findingsAbout('node').blocker('setting-permanent', {
      node,
      object: name,
      message: `${name} cannot change on the running node ${node}, because ${because}.`,
      remedy: `undo that change of the stack file, or ${instead ?? (effect === 'new disk' ? ofDisk : BY_HAND)}`,
    });
  });
}
