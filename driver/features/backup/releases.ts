import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import semver from 'semver';
import type { Release } from '../../../config/schema';
import { isSameRelease } from '../../../config/releases/slots';
import type { ChangedNode } from '../../engine/repairs/restored';
import { readStackFile, setNodeSlot, setOnlyRelease, setRelease } from '../../stack/stackFile';

/**
 * Writes releases to the stack file that nodes got after the backup. Otherwise the next rollout would downgrade them.
 * @returns what was written.
 */
export async function followReleases(
  stackFile: string,
  changed: Pick<ChangedNode, 'node' | 'release'>[],
): Promise<string[]> {
  const written: string[] = [];
  for (const { talos, kubernetes } of changed.map(({ release }) => release).sort(compare)) {
    const { releases, nodes } = await readStackFile(stackFile);
    const active = releases[releases.active];
    if (active && compare({ talos, kubernetes }, active) <= 0) continue;
    // The slots may be only one minor version apart.
    const isFar = active && semver.minor(kubernetes) - semver.minor(active.kubernetes) > 1;
    // The description of a VM names its own installer, but not its disk image.
    const installers = changed
      .filter(({ release }) => release.talos === talos && isOwnInstaller(release.schematic))
      .map(({ node, release }) => [nodes[node]?.variant ?? 'standard', { installer: release.schematic }] as const);
    const isKnown = [releases.a, releases.b].some((slot) => slot?.talos === talos && slot.images);
    const own = installers.length > 0 ? Object.fromEntries(installers) : undefined;
    const set = isFar ? setOnlyRelease : setRelease;
    await set(stackFile, { talos, kubernetes }, isKnown ? undefined : { images: own });
    written.push(`Stack file: set Talos ${talos} and Kubernetes ${kubernetes}, which nodes run.`);
  }
  const { releases, nodes } = await readStackFile(stackFile);
  for (const { node, release } of changed)
    if (nodes[node]?.release !== undefined && isSameRelease(release, releases[releases.active]))
      await setNodeSlot(stackFile, node, undefined);
  return written;
}

function compare(left: Release, right: Release): number {
  return semver.compare(left.talos, right.talos) || semver.compare(left.kubernetes, right.kubernetes);
}
