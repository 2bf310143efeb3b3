import type { TalosCli } from '@prox-ops/operations/clients/talos';
import type { Difference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { documentsOf } from '@prox-ops/operations/methods/settings/differences';
import { mapping, valueAt } from '../../../config/reading/values';
import type { StackConfig, Variant } from '../../../config/schema';
import { extensionsOf } from '../../../config/variants';
import { oneLine, withoutSecrets } from './shown';

export interface LiveImage {
  schematic: string | undefined;
  /** With their author. Sorted. */
  extensions: string[];
  kernelArgs: string[];
}

/** The image factory writes the schematic into its images. Others only list their extensions, without the author. */
export async function readImage(talos: Pick<TalosCli, 'specs'>, address: string): Promise<LiveImage> {
  const specs = await talos.specs(address, 'extensionstatuses');
  const layers = specs.map((spec) => mapping(spec['metadata']) as Partial<Record<string, string>>);
  const { version: schematic, extraInfo = '' } = layers.find(({ name }) => name === 'schematic') ?? {};
  const listed = (...path: string[]): string[] | undefined =>
    valueAt(documentsOf(extraInfo)[0], ['customization', ...path]) as string[] | undefined;
  const names = layers.flatMap(({ name }) =>
    name === 'schematic' || name === 'modules.dep' ? [] : `siderolabs/${name}`,
  );
  const extensions = listed('systemExtensions', 'officialExtensions') ?? names;
  return { schematic, extensions: extensions.toSorted(), kernelArgs: listed('extraKernelArgs') ?? [] };
}

/** What the live image has, and the next one lacks. @param isIntended the stack file has described the live image. */
export function compareImage(
  config: StackConfig,
  variant: Variant,
  live: LiveImage,
  isIntended: boolean,
): Difference[] {
  const next = { extensions: extensionsOf(config, variant), kernelArgs: config.talos.kernelArgs[variant] ?? [] };
  return (['extensions', 'kernelArgs'] as const).flatMap((setting) => {
    const gone = live[setting].filter((one) => !next[setting].includes(one));
    if (gone.length === 0) return [];
    const [was, will, missing] = [live[setting], next[setting], gone].map((list) => oneLine(withoutSecrets(list, [])));
    const toKeep = `add to talos.${setting}.${variant}: ${missing}`;
    return [{ setting, live: was, next: will, vanishes: true, isIntended, toKeep }];
  });
}
