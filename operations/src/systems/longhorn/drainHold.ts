import { listed } from '../../runtime/errors.js';
import type { ClusterObjects } from '../../workloads/objects.js';
import type { DrainHold } from '../../storage/backend.js';
import { predictLonghornDrain, isDueToMove, type ReplicaFate } from './drainPolicy.js';
import { longhornVolumeIdentity, type LonghornObjects, type LonghornVolume } from './objects.js';
import { leftToRebuild, percent, progressOf, usedIn, workOn } from './progress.js';
import { describeBlock } from './refusals.js';
import type { Replicas } from './replicas.js';
import { attachedTo, FOR_REBUILD, ticketsOf } from './tickets.js';

/** One volume's share in a `DrainHold`. */
interface VolumeHold {
  volume: string;
  /** Follows "Longhorn". */
  text: string;
  /** `copying` ends when Longhorn has finished, `pending` with another eviction, and `stuck` only with the owner's help. */
  state: 'copying' | 'pending' | 'stuck';
  /** How many replicas must still be completed. */
  copies: number;
  fix: string;
}

const UNEXPLAINED: DrainHold = {
  reason: 'Longhorn keeps its budget, although no volume needs the node',
  left: {},
  isCopying: false,
  fix: "check that Longhorn's manager runs on this node, and read its log",
};

/** Why Longhorn keeps the budget of the instance manager on a cordoned node. */
export function holdOn(node: string, replicas: Replicas, objects: LonghornObjects, cluster: ClusterObjects): DrainHold {
  const nameOf = (volume: string): string => {
    const { metadata } = replicas.volume(volume) ?? {};
    return metadata ? longhornVolumeIdentity(metadata, cluster).name : volume;
  };
  const { fates, policy } = predictLonghornDrain(replicas, node);
  const ofReplicas = fates.flatMap((fate) => heldByReplica(fate, nameOf(fate.volume), policy, replicas));
  const ofTickets = attachedTo(node, objects).flatMap((volume) =>
    heldByTicket(volume, nameOf(volume.metadata.name), node, objects),
  );
  // A replica says more than the ticket that moves it.
  const holds = [...new Map([...ofTickets, ...ofReplicas].map((hold) => [hold.volume, hold])).values()];
  if (holds.length === 0) return UNEXPLAINED;
  const stuck = holds.filter(({ state }) => state === 'stuck');
  const shown = stuck.length > 0 ? stuck : holds;
  const done = (volume: string): number | undefined => progressOf(objects.engines, volume);
  const texts = shown.map(({ volume, text, state }) => `${text}${state === 'copying' ? percent(done(volume)) : ''}`);
  const isCopying = shown.some(({ state }) => state === 'copying');
  const left = holds.map(({ volume, copies }) => [workOn(volume), 100 * copies - (done(volume) ?? 0)] as const);
  return {
    reason: `Longhorn ${listed(texts.sort())}`,
    // A rebuild may wait for those of other volumes.
    left: { ...(isCopying && leftToRebuild(usedIn(objects))), ...Object.fromEntries(left) },
    isCopying,
    fix: [...new Set(shown.map(({ fix }) => fix))].join('; '),
  };
}

function heldByReplica(one: ReplicaFate, name: string, policy: string, replicas: Replicas): VolumeHold[] {
  const { volume } = one;
  const copying = { volume, state: 'copying', fix: FOR_REBUILD.fix } as const;
  if (one.fate === 'stays') return [];
  if (one.fate === 'moves') return [{ ...copying, text: `is moving the replica of ${name}`, copies: one.copies }];
  if (!isDueToMove(one) && replicas.isAttached(volume) && replicas.lacksReplicas(volume) && replicas.willGrow(volume))
    return [{ ...copying, text: `is rebuilding a second replica of ${name}`, copies: 1 }];
  const [cause, fix] = describeBlock(one.why, name);
  return [{ volume, text: `keeps the node (${policy}), because ${cause}`, state: 'stuck', copies: 1, fix }];
}

const STATES = { owner: 'stuck', work: 'copying', drain: 'pending' } as const;

function heldByTicket(volume: LonghornVolume, name: string, node: string, objects: LonghornObjects): VolumeHold[] {
  const tickets = ticketsOf(volume, node, objects) ?? [];
  const [longest] = Object.keys(STATES).flatMap((end) => tickets.filter(({ endsWith }) => endsWith === end));
  const {
    endsWith = 'drain',
    purpose,
    fix = "see in Longhorn's web interface why the volume stays attached",
  } = longest ?? {};
  const text = purpose ? `has ${name} attached ${purpose}` : `has not detached ${name} yet`;
  return [{ volume: volume.metadata.name, text, state: STATES[endsWith], copies: 1, fix }];
}
