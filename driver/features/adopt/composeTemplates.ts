import type { SiteDetails } from '@prox-ops/operations/clients/proxmox/details';
import { named } from '@prox-ops/operations/runtime/words';
import { templateName } from '../../../config/plan';
import { BUILT_IN_VARIANTS } from '../../../config/nodes/variants';
import type { Variants } from './composeVariants';
import type { Findings } from './findings';
import type { Pair } from './pairing';

/** The first `up` creates templates, also for a cluster that prox-ops had built. Only the owner knows who else uses the old ones. */
export function noteOldTemplates(pairs: Pair[], { vms }: SiteDetails, { of }: Variants, findings: Findings): void {
  const names = pairs.map(({ node, vm }) => templateName(node.talos, of[node.name] ?? 'standard', vm.host));
  const ids = vms.filter(({ template, name }) => template && names.includes(name)).map(({ vmId }) => String(vmId));
  if (ids.length === 0) return;
  findings.differs(
    'proxmox.templateIds',
    ids.join(', '),
    'new templates with free ids',
    'delete the old templates in Proxmox, unless another cluster uses them',
    `The cluster gets new templates, and no longer needs those that prox-ops made earlier: ${named(ids, Infinity)}. ` +
      'Delete them in Proxmox, unless another cluster uses them.',
  );
}

/** First ids of the two slots and of named variants. Their ranges are free. */
export function templateIds({ hosts, vms, containerIds }: SiteDetails, variants: Variants): Record<string, number> {
  const width = hosts.length * 2;
  const step = Math.ceil(width / 10) * 10;
  const used = [...vms.map(({ vmId }) => vmId), ...containerIds];
  const ids: Record<string, number> = {};
  const namedVariants = Object.keys(variants.extensions).filter((one) => !BUILT_IN_VARIANTS.includes(one));
  let first = 9000;
  for (const range of ['a', 'b', ...namedVariants]) {
    while (used.some((id) => id >= first && id < first + width)) first += step;
    ids[range] = first;
    first += step;
  }
  return ids;
}
