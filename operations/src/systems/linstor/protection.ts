import type { LinstorDefinition, LinstorNode, LinstorPool, LinstorResource } from './client/types.js';
import { symptom } from '../../cluster/check.js';
import type { Finding } from '../../runtime/findings/finding.js';
import { counted } from '../../runtime/words.js';
import { groupOf, inheritedProperty, wantedPlaces, type LinstorView } from './placement.js';
import { findNamed, hasFlag, hasVote, isAmongNames, isDiskful, isDrbd, isLeftover, isOpen, sameName } from './rules.js';
import { isDamaged, snapshotName, WAY_OUT_OF_DAMAGE } from './snapshots.js';

/* What protects the data besides its present replicas. LINSTOR reports none of this as a fault. */

export const QUORUM = 'DrbdOptions/Resource/quorum';
export const TIE_BREAKERS = 'DrbdOptions/auto-add-quorum-tiebreaker';
/** It has the resources that were placed manually, so its count says nothing. */
const DEFAULT_GROUP = 'DfltRscGrp';

/** Each problem lasts until someone repairs it. @param away nodes that are out of service. */
export function missingProtection(view: LinstorView, away: readonly string[] = []): Finding[] {
  const present = view.nodes.filter(({ name }) => !isAmongNames(name, away) && !isLeftover(view, name));
  return [
    ...view.pools.filter((pool) => isUnusable(pool) && findNamed(present, pool.node_name)).map(missingPool),
    ...view.definitions.flatMap((definition) => missingReplicas(view, definition)),
    ...view.definitions.flatMap((definition) => missingTieBreaker(view, definition, present)),
    ...view.snapshots
      .filter(isDamaged)
      .map((one) => lasting(`snapshot ${snapshotName(one)} has failed`, one.resource_name, `${WAY_OUT_OF_DAMAGE}.`)),
  ];
}

function lasting(what: string, name: string, repair: string): Finding {
  const subject = `linstor/${name.toLowerCase().replaceAll('_', '-')}`;
  return symptom(`LINSTOR ${what} (${repair})`, {
    message: `The LINSTOR ${what}. ${repair}\n`,
    object: what,
    acceptedAs: subject,
  });
}

/** Its volume group, thin pool or directory does not exist on the node. */
export function isUnusable({ provider_kind: kind, total_capacity: total }: LinstorPool): boolean {
  return kind !== 'DISKLESS' && total === 0;
}

function missingPool({ storage_pool_name: pool, node_name: node }: LinstorPool): Finding {
  const repair = `Find out why: linstor storage-pool list --nodes ${node}`;
  return lasting(`storage pool ${pool} on ${node} has no capacity`, pool, repair);
}

function missingTieBreaker(view: LinstorView, definition: LinstorDefinition, nodes: LinstorNode[]): Finding[] {
  const [node] = placesForTieBreaker(view, definition, nodes);
  // Rules for the placement may leave no node for it.
  if (!node || hasPlacementRules(view, definition)) return [];
  const harm = definition.props?.[QUORUM] === 'off' ? ", so DRBD's quorum is off" : '';
  const repair = `Make LINSTOR create it: linstor node reconnect ${node.name}`;
  return [lasting(`resource ${definition.name} has no tie breaker${harm}`, definition.name, repair)];
}

function missingReplicas(view: LinstorView, { name: resource, resource_group_name }: LinstorDefinition): Finding[] {
  const group = resource_group_name ?? DEFAULT_GROUP;
  const count = activeOf(view, resource).filter(isDiskful).length;
  const wanted = wantedPlaces(view, resource) ?? 0;
  if (count === 0 || count >= wanted || sameName(group, DEFAULT_GROUP)) return [];
  const repair = `Create the missing ones: linstor resource-group adjust ${group}`;
  return [lasting(`resource ${resource} has ${count} of ${counted(wanted, 'replica')}`, resource, repair)];
}

/**
 * The nodes that could take the tie breaker of a resource that lacks one. LINSTOR wants one for an even number of
 * replicas without a diskless peer that votes, unless the user has switched it off.
 */
export function placesForTieBreaker(
  view: LinstorView,
  definition: LinstorDefinition,
  nodes: readonly LinstorNode[],
): LinstorNode[] {
  const is = (key: string, value: string): boolean => inheritedProperty(view, definition, key)?.toLowerCase() === value;
  const isOwnChoice = is('Internal/Drbd/QuorumSetBy', 'user') || is('DrbdOptions/auto-quorum', 'disabled');
  if (!is(TIE_BREAKERS, 'true') || (isOwnChoice && !is(QUORUM, 'majority'))) return [];
  const active = activeOf(view, definition.name);
  const voters = active.filter(hasVote);
  if (voters.length === 0 || voters.length % 2 === 1 || !voters.every(isDiskful)) return [];
  return nodes.filter((node) => isOpen(node) && !active.some((one) => sameName(one.node_name, node.name)));
}

function activeOf({ resources }: LinstorView, resource: string): LinstorResource[] {
  return resources.filter((one) => sameName(one.name, resource) && isDrbd(one) && !hasFlag(one, 'DELETE', 'INACTIVE'));
}

function hasPlacementRules(view: LinstorView, { name }: LinstorDefinition): boolean {
  const filter = groupOf(view, name)?.select_filter ?? {};
  return Object.entries(filter).some(
    ([key, rule]) => /replicas_on|not_place_with|node_name/.test(key) && Object.keys(rule).length > 0,
  );
}
