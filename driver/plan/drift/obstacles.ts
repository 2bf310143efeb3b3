import { isHostOnline } from '@prox-ops/operations/clients/proxmox/inventory';
import { fullStorage, isFull } from '@prox-ops/operations/preflight/rules/proxmox/diskSpace';
import { lockFindings } from '@prox-ops/operations/preflight/rules/proxmox/proxmox';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { ACTIONS } from './actions';
import type { Comparison } from './compare';
import type { ManualChange } from './manualChange';

/** What can block the edits that wait for a rollout. Only a plan knows whether it does, because it knows each node's method. */
export interface Obstacles {
  nodes: string[];
  /** Those that are no manual change. */
  warnings: Finding[];
}

export function obstaclesToEdits({ edits, manualChanges, sides, facts }: Comparison): Obstacles {
  const site = valueOf(facts.proxmox);
  if (!site) return { nodes: [], warnings: [] };
  const edited = [...sides.values()].filter(({ wanted }) => edits.some(({ node }) => node === wanted.name));
  const warnings = edited.flatMap(({ wanted, live }) => {
    // A hibernated VM has a lock, too, and its own way out.
    const guest = site.guests.find(({ vmid, running }) => vmid === live.row?.vmid && running);
    if (!guest || live.stranger !== undefined) return [];
    const storage = site.storages.find(({ name, host }) => name === wanted.storage && host === wanted.host);
    return [storage && isFull(storage) ? fullStorage(storage, wanted) : [], lockFindings(wanted.name, guest)].flat();
  });
  const blocks = ({ action, difference }: ManualChange): boolean =>
    action === 'migrate'
      ? !isHostOnline(site, difference.wanted)
      : action !== undefined && ACTIONS[action].outcome === 'blocks';
  const all = [...warnings, ...manualChanges.filter(blocks)];
  return {
    nodes: edited.map(({ wanted }) => wanted.name).filter((name) => all.some(({ node }) => node === name)),
    warnings: warnings.map((one) => ({ ...one, severity: 'warning' })),
  };
}
