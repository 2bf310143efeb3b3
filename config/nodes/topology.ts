import { REGION, ZONE } from '@prox-ops/operations/clients/topology';
import { valueAt } from '../reading/values';
import type { NodeConfig, StackConfig } from '../schema';
import { patchesOf } from './bootConfiguration';

/** Rook-Ceph refuses a region with the name of a zone or a node. @param taken the names of the hosts and the nodes. */
export function freeRegion(wanted: string, taken: string[]): string {
  return taken.includes(wanted) ? freeRegion(`${wanted}-region`, taken) : wanted;
}

/** The labels that `proxmox.region` gives a node, without those that one of its patches sets. */
export function topologyLabels({ proxmox, talos }: StackConfig, node: NodeConfig): Record<string, string> {
  if (proxmox.region === undefined || node.metal) return {};
  const patches = patchesOf({ talos }, node);
  const isPatched = (key: string): boolean =>
    patches.some((patch) => valueAt(patch, ['machine', 'nodeLabels', key]) !== undefined);
  const labels = Object.entries({ [REGION]: proxmox.region, [ZONE]: node.host });
  return Object.fromEntries(labels.filter(([key]) => !isPatched(key)));
}
