import { isDeepStrictEqual } from 'node:util';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { listOf, mapping, valueAt } from '../../../config/reading/values';
import type { LiveImage } from './image';

/** The platform decides this as well, so another argument can have the same effect. `renamedNics` compares the names. */
const NAMES_NICS = /^-?net\.ifnames\b/;

/**
 * Whether a machine has what a schematic describes, whatever the id of its image is. The id also depends on the order of the
 * extensions, and an image that no factory has built has none.
 */
export function hasContentsOf(live: LiveImage | undefined, schematic: string | undefined): boolean {
  if (!live || schematic === undefined) return false;
  const { systemExtensions, extraKernelArgs, ...customization } = mapping(documentsOf(schematic)[0]?.['customization']);
  const relevant = (args: unknown[]): unknown[] => args.filter((one) => !NAMES_NICS.test(String(one)));
  return isDeepStrictEqual(
    [live.extensions, relevant(live.kernelArgs), live.customization ?? {}],
    [
      listOf(valueAt(systemExtensions, ['officialExtensions'])).toSorted(),
      relevant(listOf(extraKernelArgs)),
      customization,
    ],
  );
}
