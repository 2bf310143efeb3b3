import { placeOf } from '../../../config/nodes/placement';
import { planCluster, type NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { siteIn, type RolloutContext } from '../../plan/rolloutContext';

/**
 * Names of the nodes whose next VM can be a linked clone, so that no disk is copied while they are out of service. That
 * needs LVM-thin: on other storages, Proxmox refuses to delete a template while it has linked clones, and a node that is
 * upgraded in place outlives its template.
 */
export function linkableNodes(config: StackConfig, snapshot: RolloutContext['snapshot']): string[] {
  return nodesOn(['lvmthin'], config, snapshot).map(({ name }) => name);
}

/** Names of the nodes whose next VM can be a linked clone for a moment, and then take a disk that was copied earlier. */
export function copyableNodes(config: StackConfig, snapshot: RolloutContext['snapshot']): string[] {
  // An adopted template may have further disks, which would stay linked.
  const adopted = planCluster(config).templates.flatMap(({ key, found }) => (found ? key : []));
  const nodes = nodesOn(['rbd', 'zfspool'], config, snapshot);
  return nodes.filter(({ template }) => !adopted.includes(template)).map(({ name }) => name);
}

/** The nodes that share a storage of these kinds with their template. */
function nodesOn(kinds: string[], config: StackConfig, snapshot: RolloutContext['snapshot']): NodePlan[] {
  const storages = siteIn({ snapshot })?.storages ?? [];
  return planCluster(config).nodes.filter(
    ({ host, storage }) =>
      storage === placeOf(config, { host }, 'storage') &&
      storages.some((one) => one.host === host && one.name === storage && kinds.includes(one.kind)),
  );
}
