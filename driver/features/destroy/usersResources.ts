import { CLUSTER_COMPONENT } from '@prox-ops/operations/runtime/contract/ownResources';
import { dependenciesOf, type StateEntry } from '../../engine/state/deployment';
import { withoutReferences, isProviderEntry, isUsersEntry } from '../../engine/state/usersEntries';

/** VMs and containers, in each of the provider's versions of them. */
const GUEST = /^proxmoxve:.*(vm|container|VirtualMachine)/i;

const ROOTS = ['pulumi:pulumi:Stack', CLUSTER_COMPONENT];

/** What a teardown does to the resources of the user's own program. */
export interface UsersScope {
  /** URNs of those that stay. */
  kept: Set<string>;
  /** The whole state, in which none of them refers to what is deleted. Entries that need no edit for that are the same. */
  entries: StateEntry[];
}

/**
 * A resource of the user is deleted only if it needs a deleted part of the cluster, as an object in its Kubernetes does. `rebuild`
 * must create such a resource again. A guest has its own data, so it always stays, with the user's resources that it needs.
 * @param deleted URNs of the cluster's resources that the teardown deletes, if the user's resources do not need them.
 */
export function usersScope(entries: StateEntry[], deleted: readonly string[]): UsersScope {
  // These have nothing to delete, so they stay as long as a resource needs them.
  const outlivesCluster = (entry: StateEntry): boolean =>
    isProviderEntry(entry) ? entry.type !== 'pulumi:providers:kubernetes' : ROOTS.includes(entry.type);
  const lasting = new Set(entries.filter(outlivesCluster).map(({ urn }) => urn));
  const doomed = new Set(deleted.filter((urn) => !lasting.has(urn)));
  const users = entries.filter(isUsersEntry);
  const spared = new Set<string>();
  for (const entry of users.toReversed())
    if (GUEST.test(entry.type) || spared.has(entry.urn))
      for (const urn of [entry.urn, ...needsOf(entry)]) spared.add(urn);
  const kept = new Set<string>();
  for (const entry of users)
    (spared.has(entry.urn) || !needsOf(entry).some((urn) => doomed.has(urn)) ? kept : doomed).add(entry.urn);
  const isDoomed = (urn: string): boolean => doomed.has(urn);
  return {
    kept,
    entries: entries.map((entry) => (kept.has(entry.urn) ? withoutReferences(entry, isDoomed, entries) : entry)),
  };
}

function needsOf(entry: StateEntry): string[] {
  return [...dependenciesOf(entry), ...(typeof entry['deletedWith'] === 'string' ? [entry['deletedWith']] : [])];
}
