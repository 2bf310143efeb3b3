import { placementTogether } from '../storage/linstor/placement.js';
import { guardedReplicas, hasFlag, isDiskful, sameName } from '../storage/linstor/rules.js';
import type { LinstorResource } from '../storage/linstor/types.js';
import type { Settings } from '../lifecycle/contract.js';
import { isAccepted } from '../storage/acceptance.js';
import { LINSTOR } from '../storage/linstor/linstor.js';
import { guardedPools } from '../lifecycle/settings.js';
import { stays, storageOf, systemsOf } from './nodeStorage.js';
import type { NodeChange, PreflightRequest } from './request.js';
import type { Snapshot } from './snapshot.js';
import { listed } from '../runtime/errors.js';

/** Why a node must be replaced alone because of its LINSTOR data. */
export function storageAlone(node: string, snapshot: Snapshot, request: PreflightRequest): string | undefined {
  const { linstor } = snapshot;
  const change = request.changes.find(({ name }) => name === node);
  // Only the checks of LINSTOR accept that another node of the batch is away with its copies.
  const kept = change?.keepsDataDisk ? storageOf(change, snapshot).filter(({ system }) => system !== LINSTOR) : [];
  if (kept.length > 0) return `it has data that stays on its data disk: ${listed(kept.map(({ system }) => system))}`;
  if (!linstor) return request.linstorController && 'the LINSTOR guard is disabled, so its replicas are not known';
  if ('trouble' in linstor) return `LINSTOR does not answer (${linstor.trouble})`;
  const { nodes, resources } = linstor.value;
  const satellite = nodes.find(({ name }) => sameName(name, node));
  if (satellite && (satellite.connection_status !== 'ONLINE' || hasFlag(satellite, 'EVACUATE', 'EVICTED', 'DELETE')))
    return 'its LINSTOR satellite is offline or has a flag such as EVACUATE';
  if (change && keepsReplicas(change, snapshot)) return undefined;
  const staying = unguarded(node, resources, request.settings);
  return staying.length > 0 ? `it has volumes that LINSTOR does not move: ${listed(staying)}` : undefined;
}

function keepsReplicas(change: NodeChange, snapshot: Snapshot): boolean {
  return systemsOf(snapshot).some((system) => system.name === LINSTOR && stays(system, change, snapshot));
}

/** These go offline with the machine. LINSTOR would report faults just before the other VMs of the batch are deleted. */
function unguarded(node: string, resources: LinstorResource[], settings: Settings): string[] {
  const guarded = guardedReplicas(resources, node, guardedPools(settings));
  return diskfulOn(node, resources)
    .filter((replica) => !guarded.includes(replica))
    .map(({ name }) => name);
}

/** Why nodes cannot be replaced together: they hold all copies of a volume, or there is no space for their replicas. */
export function storageConflict(changes: NodeChange[], snapshot: Snapshot, settings: Settings): string | undefined {
  const { kubernetes, linstor } = snapshot;
  const names = changes.map(({ name }) => name);
  const storage = 'value' in kubernetes ? kubernetes.value.storage : undefined;
  const copies = names.flatMap((node) => storage?.lastCopies(node, names) ?? []);
  const lost = copies.filter((copy) => !isAccepted(copy, settings)).map(({ name }) => name);
  if (lost.length > 0) return `together they hold every copy of ${listed([...new Set(lost)])}`;
  if (!linstor || 'trouble' in linstor) return undefined;
  const view = linstor.value;
  const kept = changes.filter((change) => keepsReplicas(change, snapshot)).map(({ name }) => name);
  const shared = sharedResource(names, view.resources) ?? sharedQuorum(kept, names, view.resources);
  if (shared !== undefined) return shared;
  const evacuated = names.filter((name) => !kept.includes(name));
  const problems = placementTogether(view, evacuated, guardedPools(settings), kept);
  return problems.length > 0 ? `not enough space for the replicas of all of them: ${listed(problems, 3)}` : undefined;
}

function sharedResource(names: readonly string[], resources: LinstorResource[]): string | undefined {
  const holders = new Map<string, string>();
  for (const node of names) {
    for (const { name } of diskfulOn(node, resources)) {
      const key = name.toLowerCase();
      const other = holders.get(key);
      if (other !== undefined) return `${other} and ${node} both hold a replica of ${name}`;
      holders.set(key, node);
    }
  }
  return undefined;
}

/** While a replica is away on its data disk, DRBD needs the vote of the tie breaker. A diskless client may become that. */
function sharedQuorum(kept: string[], names: string[], resources: LinstorResource[]): string | undefined {
  const voters = resources.filter((one) => !isDiskful(one) && names.some((name) => sameName(name, one.node_name)));
  for (const replica of kept.flatMap((node) => diskfulOn(node, resources))) {
    const voter = voters.find(({ name }) => sameName(name, replica.name));
    if (voter) return `${replica.name} needs ${replica.node_name} or ${voter.node_name} for its quorum`;
  }
  return undefined;
}

function diskfulOn(node: string, resources: LinstorResource[]): LinstorResource[] {
  return resources.filter((resource) => sameName(resource.node_name, node) && isDiskful(resource));
}
