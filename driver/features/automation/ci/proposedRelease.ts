import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { restoringFiles } from '@prox-ops/operations/runtime/files/replaceFile';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { z } from 'zod';
import { valueAt } from '../../../../config/reading/values';
import { yamlValue } from '../../../../config/reading/yaml';
import type { Release, StackConfig } from '../../../../config/schema';
import { ownImage } from '../../../../config/shapes/images';
import { readStackFile, setRelease } from '../../../stack/stackFile';
import { saveStackText, withStackFileLock } from '../../../stack/stackFileLock';
import { withValue } from '../../../stack/yamlEdit';

type Proposed = Release & { slot: string };

const RELEASES = ['config', 'prox-ops:releases'];
const release = z.object({
  talos: z.string(),
  kubernetes: z.string(),
  images: z.record(z.string(), ownImage).optional(),
});

/**
 * Renovate can only replace a version where it is, in the active slot. That would delete the templates that a rollback needs.
 * So this restores the active slot, and sets the new release as `prox-ops release` does.
 * @param before the releases before the change.
 * @returns the new release and its slot; undefined if the active slot was not edited.
 * @throws CommandError if the result would be invalid; the file is not changed then.
 */
export function moveProposedRelease(stackFile: string, before: StackConfig['releases']): Promise<Proposed | undefined> {
  return withStackFileLock(stackFile, () => move(stackFile, before));
}

async function move(stackFile: string, before: StackConfig['releases']): Promise<Proposed | undefined> {
  const text = await readFile(stackFile, 'utf8');
  const { active, [before.active]: running } = before;
  // Not checked as a whole yet: the new release may be too far from the one in the slot that it is about to take.
  const content = orUndefined(() => yamlValue(text));
  // `readStackFile` reports invalid YAML with its line.
  const edited = content === undefined ? (await readStackFile(stackFile)).releases : valueAt(content, RELEASES);
  const proposed = release.safeParse(valueAt(edited, [active])).data;
  if (!running || !proposed || valueAt(edited, ['active']) !== active || isDeepStrictEqual(proposed, running))
    return undefined;
  const edits = (['talos', 'kubernetes', 'images'] as const).filter(
    (key) => !isDeepStrictEqual(proposed[key], running[key]),
  );
  const restored = edits.reduce((result, key) => withValue(result, [...RELEASES, active, key], running[key]), text);
  return restoringFiles([stackFile], async () => {
    saveStackText(stackFile, restored);
    return { ...proposed, slot: await setRelease(stackFile, proposed, { images: proposed.images }) };
  });
}
