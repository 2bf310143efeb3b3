import type { Departure } from '../../storage/backend.js';
import { isHealthyReplica, placeOfDisk, volumeOf, type Replica } from './objects.js';
import type { Replicas } from './replicas.js';
import { isStrictLocal } from './scheduler.js';

export const DRAIN_POLICY = 'node-drain-policy';

/**
 * What each value means for a cordoned node. `moves`: the replicas that Longhorn copies to other nodes before it allows
 * the drain. `releasesLast`: when it allows the drain although the last replica of a volume stays.
 */
const POLICIES = {
  'block-if-contains-last-replica': { moves: 'none', releasesLast: 'never' },
  'allow-if-replica-is-stopped': { moves: 'none', releasesLast: 'if detached' },
  'always-allow': { moves: 'none', releasesLast: 'always' },
  'block-for-eviction': { moves: 'all', releasesLast: 'never' },
  'block-for-eviction-if-contains-last-replica': { moves: 'last', releasesLast: 'never' },
} as const;

type Policy = keyof typeof POLICIES;

export const DEFAULT_POLICY: Policy = 'block-if-contains-last-replica';
/** The value that prox-ops holds while a node is away, if the owner's would copy data in vain or never allow the drain. */
const HELD_POLICY: Policy = 'allow-if-replica-is-stopped';

/** Why Longhorn would move a replica, and cannot. */
type Immovable = 'strict-local' | 'faulted' | 'rebuilds off' | 'no target';

export type BlockCause = Immovable | 'last replica' | 'used elsewhere';

export type ReplicaFate = { replica: Replica; volume: string } & (
  | { fate: 'stays' }
  /** `copies`: how many new replicas must be complete first. */
  | { fate: 'moves'; copies: number }
  | { fate: 'blocks'; why: BlockCause }
);

/** What Longhorn does while one node is drained. */
export interface LonghornDrain {
  policy: Policy;
  /** The policy is not the one that is set now: prox-ops holds it until the node is back. */
  overridesPolicy: boolean;
  /** All replicas of the node stay on its data disk. */
  isKept: boolean;
  /** The drain cannot end while a pod on another node uses a last replica that stays. */
  guardsLastReplicas: boolean;
  /** Of each replica on the node that has data. */
  fates: ReplicaFate[];
}

/**
 * The policy in force for the drain of a node, and what it does to each replica there.
 * @param departure absent: the settings stay as they are, as in a drain that has begun.
 * @param away other nodes that are out of service.
 */
export function predictLonghornDrain(
  replicas: Replicas,
  node: string,
  departure?: Departure,
  away: readonly string[] = [],
): LonghornDrain {
  const here = replicas.on(node);
  // A node that prox-ops has cordoned is back before a later drain begins.
  const isCordoned = (other: string): boolean =>
    departure ? replicas.isCordonedByOwner(other) : replicas.isCordoned(other);
  const under = (policy: Policy): ReplicaFate[] =>
    here.map((replica) => fateOf(replica, policy, replicas, [node, ...away], isCordoned));
  const set = policyOf(replicas.setting(DRAIN_POLICY));
  const deletesNone =
    departure !== undefined && !here.some(({ spec }) => departure.deletes(placeOfDisk(spec?.diskPath)));
  const isKept = deletesNone && departure.isDiskKept;
  // The owner can make room for a replica, and has asked for its move. But no room helps one that is bound to its disk.
  const yields = (one: ReplicaFate): boolean =>
    one.fate === 'blocks' &&
    (one.why === 'last replica' || (deletesNone && ['strict-local', 'faulted'].includes(one.why)));
  const fates = under(set);
  const mayHold = departure !== undefined && here.length > 0 && POLICIES[set].releasesLast === 'never';
  const overridesPolicy = mayHold && (isKept || fates.some(yields));
  const policy = overridesPolicy ? HELD_POLICY : set;
  // Where Longhorn allows it, prox-ops still takes no volume from a pod for a data disk that returns.
  const guardsLastReplicas = POLICIES[policy].releasesLast !== 'always' || departure?.isDiskKept === true;
  return { policy, overridesPolicy, isKept, guardsLastReplicas, fates: overridesPolicy ? under(policy) : fates };
}

/** The replicas that Longhorn copies away from a cordoned node with this value. */
export function replicasMovedBy(value: string | undefined): 'none' | 'last' | 'all' {
  return POLICIES[policyOf(value)].moves;
}

/** Whether the replica is gone when the drain ends. If it cannot move, the drain does not end. */
export function isDueToMove(one: ReplicaFate): boolean {
  return one.fate === 'moves' || (one.fate === 'blocks' && one.why !== 'last replica' && one.why !== 'used elsewhere');
}

/** A value of a later Longhorn counts as the default, which relies on no move. */
function policyOf(value = ''): Policy {
  return Object.hasOwn(POLICIES, value) ? (value as Policy) : DEFAULT_POLICY;
}

function fateOf(
  replica: Replica,
  policy: Policy,
  replicas: Replicas,
  away: [node: string, ...others: string[]],
  isCordoned: (node: string) => boolean,
): ReplicaFate {
  const { moves, releasesLast } = POLICIES[policy];
  const [node] = away;
  const volume = volumeOf(replica);
  const about = { replica, volume };
  const others = replicas.good(volume, away);
  // Longhorn does not count a replica on a cordoned node.
  const isLast = others.every(({ spec }) => isCordoned(spec?.nodeID ?? ''));
  if (moves === 'all' || (moves === 'last' && isLast)) {
    const lacking = (replicas.volume(volume)?.spec?.numberOfReplicas ?? 1) - others.length;
    // A failed replica is only deleted.
    const copies = moves === 'all' ? Math.max(0, isHealthyReplica(replica) ? lacking : 0) : 1;
    const why = whyImmovable(volume, copies, replicas, away);
    return why ? { ...about, fate: 'blocks', why } : { ...about, fate: 'moves', copies };
  }
  if (!isLast || releasesLast === 'always') return { ...about, fate: 'stays' };
  if (releasesLast === 'never') return { ...about, fate: 'blocks', why: 'last replica' };
  const isUsedElsewhere = replicas.isAttached(volume) && replicas.volume(volume)?.status?.currentNodeID !== node;
  return isUsedElsewhere && isHealthyReplica(replica)
    ? { ...about, fate: 'blocks', why: 'used elsewhere' }
    : { ...about, fate: 'stays' };
}

function whyImmovable(
  volume: string,
  copies: number,
  replicas: Replicas,
  away: readonly string[],
): Immovable | undefined {
  if (isStrictLocal(replicas.volume(volume))) return 'strict-local';
  if (!replicas.of(volume).some(isHealthyReplica)) return 'faulted';
  if (copies === 0) return undefined;
  if (replicas.rebuildsAreOff) return 'rebuilds off';
  return replicas.listsNodes && replicas.roomFor(volume, away) < copies ? 'no target' : undefined;
}
