import type { Finding } from '@prox-ops/operations/runtime/finding';
import { correctRelease } from '@prox-ops/operations/vm/staleImage';
import type { StackConfig } from '../../config/schema';
import type { Change } from '../engine/changes';

const TIMEOUT = 10_000;

/** The Talos releases that an image factory has. Undefined without an answer: Proxmox may still reach it. */
export async function factoryReleases(factory: string): Promise<string[] | undefined> {
  try {
    const response = await fetch(`${factory.replace(/\/$/, '')}/versions`, { signal: AbortSignal.timeout(TIMEOUT) });
    const releases: unknown = await response.json();
    return Array.isArray(releases) && releases.length > 0 ? releases.map(String) : undefined;
  } catch {
    return undefined;
  }
}

/** Every run downloads the images of both slots, so a mistyped release stops it even if no node uses that slot. */
export async function unknownReleases(
  prepare: Pick<Change, 'name' | 'ops'>[],
  { releases, talos }: Pick<StackConfig, 'releases' | 'talos'>,
  ask: typeof factoryReleases,
): Promise<Finding[]> {
  const images = prepare.filter(({ ops }) => ops.some((op) => op === 'replace' || op.startsWith('create')));
  const isDownloaded = (release?: string): boolean =>
    images.some(({ name }) => name.startsWith('image-') && name.endsWith(`-${release}`));
  const slots = (['a', 'b'] as const).filter((slot) => isDownloaded(releases[slot]?.talos));
  const known = slots.length > 0 ? await ask(talos.imageFactory) : undefined;
  return slots.flatMap((slot): Finding[] => {
    const release = releases[slot]?.talos;
    if (!known || release === undefined || known.includes(release)) return [];
    const object = `releases.${slot}`;
    const found = `${talos.imageFactory} has no Talos ${release}`;
    const expected = 'a Talos release that the image factory has';
    return [{ severity: 'blocker', topic: 'template', object, expected, found, remedy: correctRelease(slot) }];
  });
}
