import { CODE, OBJECT, OP } from './codes.js';
import type { ReplicaStore } from './store.js';
import { autoplace } from './placement.js';
import { addReplica, reportDeployed, type Ready } from './replicas.js';
import type { Replies } from './replies.js';
import { adjusted, reportCleanUp, updateAll } from './satellites.js';
import { DISKLESS_POOL, isDiskless, keyOf, sorted, type Definition, type Replica } from './state.js';
import { isActive, updateQuorum } from './quorum.js';

const TIE_BREAKER_FLAGS = ['DISKLESS', 'DRBD_DISKLESS', 'TIE_BREAKER'] as const;

/**
 * Adds or removes the tie breaker after a resource's replicas or properties changed, and sets its quorum. A resource
 * needs a tie breaker if an even number of replicas has a disk and no other replica is diskless. `replies` gets the
 * controller's entries, `deployed` the satellites'. Source: linstor-server CtrlRscAutoTieBreakerHelper.java,
 * CtrlRscAutoQuorumHelper.java.
 */
export function updateTieBreaker(
  model: ReplicaStore,
  replies: Replies,
  definition: Definition,
  deployed: Replies = replies,
): void {
  if (!definition.drbd) return;
  const present = sorted(definition.replicas).find((replica) => isActive(replica) && replica.flags.has('TIE_BREAKER'));
  const wanted = wantsTieBreaker(model, definition);
  // An offline satellite cannot remove it.
  const dismissed = !wanted && present?.node.online === true ? present : undefined;
  if (dismissed) dismissed.flags.add('DELETE');
  const made = wanted && present === undefined ? createTieBreaker(model, replies, definition) : undefined;
  updateQuorum(replies, definition);
  if (dismissed) removeTieBreaker(model, deployed, dismissed);
  if (made) reportDeployed(deployed, [made], readyDetails(replies, definition, made));
}

export function wantsTieBreaker(model: ReplicaStore, definition: Definition): boolean {
  const enabled = model.cluster.propertyOf(definition, 'DrbdOptions/auto-add-quorum-tiebreaker');
  if (enabled?.toLowerCase() !== 'true') return false;
  const active = sorted(definition.replicas).filter(isActive);
  const diskful = active.filter((replica) => !isDiskless(replica)).length;
  const witnesses = active.filter(
    (replica) => isDiskless(replica) && !replica.flags.has('TIE_BREAKER') && !replica.layerFlags.includes('CLIENT'),
  );
  return diskful >= 2 && diskful % 2 === 0 && witnesses.length === 0;
}

function createTieBreaker(model: ReplicaStore, replies: Replies, definition: Definition): Replica | undefined {
  const filter = { ...definition.group.filter, place_count: 0, additional_place_count: 1 };
  const [place] = autoplace(model, { filter, definition, diskless: true }) ?? [];
  if (place === undefined) {
    const message = `Could not find suitable node to automatically create a tie breaking resource for '${definition.name}'.`;
    replies.add('warning', CODE.warnNotEnoughNodesForTieBreaker, message);
    return undefined;
  }
  const replica = addReplica(model, definition, place, [...TIE_BREAKER_FLAGS]);
  const property = 'Successfully set property key(s): StorPoolName';
  replies.addAs({ operation: OP.create, object: OBJECT.resource }, 'success', CODE.created, property);
  const message = `Tie breaker resource '${definition.name}' created on ${place.node.name}`;
  replies.add('info', CODE.infoTieBreakerCreated, message);
  return replica;
}

/** If the request is not about the resource, the entry names the node. */
function readyDetails(replies: Replies, definition: Definition, made: Replica): Ready {
  if (replies.context.refs !== undefined) return { details: `Auto-placing resource: ${definition.name}` };
  const refs = { Node: made.node.name };
  return { details: `Node: ${made.node.name}`, context: { operation: OP.modify, object: OBJECT.node, refs } };
}

function removeTieBreaker(model: ReplicaStore, replies: Replies, tieBreaker: Replica): void {
  const { definition, node } = tieBreaker;
  adjusted(replies, tieBreaker, 'deleted');
  reportCleanUp(replies, tieBreaker);
  model.forget(tieBreaker);
  const what = `Node: ${node.name}, Resource: ${definition.name}`;
  const details = `${what} UUID was: ${tieBreaker.uuid}`;
  replies.add('success', CODE.deleted, `${what} deletion complete.`, { details });
  updateAll(replies, definition, (peer) => `Updated Resource definition '${definition.name}' on '${peer}'`);
}

/**
 * Keeps a replica that is marked for deletion as the tie breaker, if the resource needs one. If it has a disk, it loses
 * it. On a node that is being evacuated or was evicted, the replica is always deleted.
 */
export function takeOver(model: ReplicaStore, replies: Replies, replica: Replica): boolean {
  const { definition, node } = replica;
  const present = sorted(definition.replicas).some((other) => other.flags.has('TIE_BREAKER'));
  if (present || node.flags.size > 0 || !node.online || !wantsTieBreaker(model, definition)) return false;
  replica.flags = new Set(TIE_BREAKER_FLAGS);
  replica.pool = node.pools.get(keyOf(DISKLESS_POOL))!;
  replica.props = { StorPoolName: DISKLESS_POOL };
  replica.disk = 'Diskless';
  replica.layerFlags = ['DISKLESS', 'INITIALIZED'];
  replica.missing = 0;
  replica.total = 0;
  delete replica.sync;
  reportTakeOver(replies);
  updateQuorum(replies, definition);
  return true;
}

export function reportTakeOver(replies: Replies): void {
  const message =
    'The given resource will not be deleted but will be taken over as a linstor managed tiebreaker resource.';
  replies.add('info', CODE.infoTieBreakerTakeover, message);
}
