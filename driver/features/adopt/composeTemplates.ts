import type { Details } from '@prox-ops/operations/clients/proxmox/details';
import { templateName } from '../../../config/plan';
import type { Variant } from '../../../config/schema';
import { BUILT_IN_VARIANTS } from '../../../config/nodes/variants';
import type { Variants } from './composeVariants';
import type { Pair } from './pairing';

export interface FoundTemplate {
  vmId: number;
  host: string;
  variant: Variant;
}

/**
 * The templates that prox-ops has made for these nodes, by key (`a-thor-gpu`). Others are left alone: a clone would inherit
 * options and an image that the stack file does not describe.
 */
export function findTemplates(
  pairs: Pair[],
  { vms }: Details,
  talos: string,
  { of }: Variants,
): Map<string, FoundTemplate> {
  const found = new Map<string, FoundTemplate>();
  for (const { node, vm: own } of pairs) {
    const [host, variant] = [own.host, of[node.name] ?? 'standard'];
    const vm = vms.find((one) => one.template && one.host === host && one.name === templateName(talos, variant, host));
    // The template of another cluster can have the same name.
    const isOwn = [own, vm].every((one) => one?.config.description?.includes(`schematic ${node.schematic}`));
    if (vm && isOwn) found.set(`a-${host}-${variant}`, { vmId: vm.vmId, host, variant });
  }
  return found;
}

/** First ids of the two slots and of named variants. Their ranges are free, except for adopted templates in that of slot a. */
export function templateIds(
  { hosts, vms, containerIds }: Details,
  templates: Map<string, FoundTemplate>,
  variants: Variants,
): Record<string, number> {
  const width = hosts.length * 2;
  const step = Math.ceil(width / 10) * 10;
  const offsetOf = ({ host, variant }: FoundTemplate): number =>
    hosts.findIndex(({ name }) => name === host) * 2 + BUILT_IN_VARIANTS.indexOf(variant);
  const own = [...templates.values()].filter(({ variant }) => BUILT_IN_VARIANTS.includes(variant));
  const used = [...vms.map(({ vmId }) => vmId), ...containerIds];
  const ids: Record<string, number> = {};
  const namedVariants = Object.keys(variants.extensions).filter((one) => !BUILT_IN_VARIANTS.includes(one));
  let first = 9000;
  for (const range of ['a', 'b', ...namedVariants]) {
    const fits = (id: number): boolean =>
      range === 'a' && own.some((one) => one.vmId === id && first + offsetOf(one) === id);
    while (used.some((id) => id >= first && id < first + width && !fits(id))) first += step;
    ids[range] = first;
    first += step;
  }
  return ids;
}
