import { placeOf } from '../../config/placement';
import { planCluster, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { RolloutContext } from '../plan/rolloutContext';

/**
 * Names of the nodes whose next VM can be a linked clone, so that no disk is copied while they are out of service. That
 * needs LVM-thin: on other storages, Proxmox refuses to delete a template while it has linked clones, and a node that is
 * upgraded in place outlives its template.
 */
export function linkableNodes(config: StackConfig, snapshot: RolloutContext['snapshot']): string[] {
  if ('unbuilt' in snapshot || !('value' in snapshot.proxmox)) return [];
  const { storages } = snapshot.proxmox.value;
  const isLinkable = ({ host, storage, found }: NodePlan): boolean =>
    // An adopted node does not ignore the kind of clone, so the next plan could replace it again.
    found === undefined &&
    storage === placeOf(config, { host }, 'storage') &&
    storages.some((one) => one.host === host && one.name === storage && one.kind === 'lvmthin');
  return planCluster(config)
    .nodes.filter(isLinkable)
    .map(({ name }) => name);
}
