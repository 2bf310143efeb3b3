import type { Settings } from '../../runtime/contract/contract.js';
import { guardedPools } from '../../runtime/contract/settings.js';
import { listed } from '../../runtime/errors.js';
import type { BatchRules } from '../../storage/backend.js';
import { type LinstorView, placementTogether } from './placement.js';
import { diskfulOn, findNamed, guardedReplicas, isAmongNames, isDiskful, isInService } from './rules.js';
import type { LinstorResource } from './client/types.js';
import { snapshotName, snapshotsOn } from './snapshots.js';

export function batchRulesOf(view: LinstorView): BatchRules {
  const { nodes, resources } = view;
  return {
    alone: (node, kept, settings) => {
      const satellite = findNamed(nodes, node);
      if (satellite && !isInService(satellite))
        return 'its LINSTOR satellite is offline or has a flag such as EVACUATE';
      const staying = kept ? [] : unguarded(node, resources, settings);
      return staying.length > 0 ? `it has volumes that LINSTOR does not move: ${listed(staying)}` : undefined;
    },
    conflict: (names, kept, settings) => {
      const shared =
        sharedResource(names, resources) ?? sharedQuorum(kept, names, resources) ?? sharedSnapshot(names, view);
      if (shared !== undefined) return shared;
      const evacuated = names.filter((name) => !kept.includes(name));
      const problems = placementTogether(view, evacuated, guardedPools(settings), kept).map((one) => one.join(': '));
      return problems.length > 0
        ? `not enough space for the replicas of all of them: ${listed(problems, 3)}`
        : undefined;
    },
  };
}

/** These go offline with the machine. LINSTOR would report faults just before the other VMs of the batch are deleted. */
function unguarded(node: string, resources: LinstorResource[], settings: Settings): string[] {
  const guarded = guardedReplicas(resources, node, guardedPools(settings));
  return diskfulOn(resources, node)
    .filter((replica) => !guarded.includes(replica))
    .map(({ name }) => name);
}

function sharedResource(names: readonly string[], resources: LinstorResource[]): string | undefined {
  const holders = new Map<string, string>();
  for (const node of names) {
    for (const { name } of diskfulOn(resources, node)) {
      const key = name.toLowerCase();
      const other = holders.get(key);
      if (other !== undefined) return `${other} and ${node} both hold a replica of ${name}`;
      holders.set(key, node);
    }
  }
  return undefined;
}

/** Each of them would count on the copy of the other. */
function sharedSnapshot(names: readonly string[], { snapshots }: LinstorView): string | undefined {
  const held = names.flatMap((node) => snapshotsOn(snapshots, node));
  const shared = held.find((snapshot, index) => held.indexOf(snapshot) < index);
  return shared && `two of them hold a copy of the snapshot ${snapshotName(shared)}`;
}

/** While a replica is away on its data disk, DRBD needs the vote of the tie breaker. A diskless client may become that. */
function sharedQuorum(kept: string[], names: string[], resources: LinstorResource[]): string | undefined {
  const voters = resources.filter((one) => !isDiskful(one) && isAmongNames(one.node_name, names));
  for (const replica of kept.flatMap((node) => diskfulOn(resources, node))) {
    const voter = findNamed(voters, replica.name);
    if (voter) return `${replica.name} needs ${replica.node_name} or ${voter.node_name} for its quorum`;
  }
  return undefined;
}
