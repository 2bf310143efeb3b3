import { createHash } from 'node:crypto';
import { WITHOUT_REBOOT } from '@prox-ops/operations/methods/settings/differences';
import { patchJson } from './patches/patchText';
import type { NodeConfig, StackConfig } from './schema';

type Patch = Record<string, unknown>;

/**
 * Digest of the settings in the stack file's patches that need a reboot; undefined if there are none. The patches of
 * `config/machinePatches.ts` have no such settings.
 */
export function bootConfiguration(
  config: Pick<StackConfig, 'talos'>,
  node: Pick<NodeConfig, 'role' | 'variant' | 'patches'>,
): string | undefined {
  const own = patchesOf(config, node);
  const read = own.filter((patch) => patch.kind === undefined).map(readAtBoot);
  const settings = read.filter((patch) => Object.keys(patch).length > 0);
  if (settings.length === 0) return undefined;
  return createHash('sha256').update(patchJson(settings)).digest('hex').slice(0, 12);
}

/** The stack file's patches for a node, in the order in which they are applied. */
export function patchesOf(
  { talos: { patches } }: Pick<StackConfig, 'talos'>,
  node: Pick<NodeConfig, 'role' | 'variant' | 'patches'>,
): Patch[] {
  return [...patches.cluster, ...patches[node.role], ...(patches[node.variant] ?? []), ...node.patches];
}

function readAtBoot(patch: Patch): Patch {
  const machine = without(within(patch, 'machine'), WITHOUT_REBOOT.machine);
  const features = without(within(machine, 'features'), WITHOUT_REBOOT.features);
  const left = withPart(machine, 'features', features);
  return withPart(without(patch, WITHOUT_REBOOT.document), 'machine', left);
}

function within(value: Patch, key: string): Patch {
  const part = value[key];
  return typeof part === 'object' && part !== null && !Array.isArray(part) ? (part as Patch) : {};
}

function without(value: Patch, keys: string[]): Patch {
  return Object.fromEntries(Object.entries(value).filter(([key]) => !keys.includes(key)));
}

/** Leaves out an empty part. */
function withPart(value: Patch, key: string, part: Patch): Patch {
  const rest = without(value, [key]);
  return Object.keys(part).length === 0 ? rest : { ...rest, [key]: part };
}
