import { sumBy } from 'es-toolkit/math/sumBy';
import { answerText, LinstorUnreachable, type Linstor } from '../client/client.js';
import type { LinstorEntry, LinstorResource } from '../client/types.js';
import { wantedPlaces } from '../placement.js';
import {
  DELETING,
  faults,
  findNamed,
  hasFlag,
  isDiskful,
  isUpToDate,
  leftToSync,
  peersOf,
  receivedShare,
  replicasToMove,
  sizeOf,
  runningSyncs,
} from '../rules.js';
import { guardedPools } from '../../../runtime/contract/settings.js';
import { listed, messageOf } from '../../../runtime/errors.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import type { Step } from '../../../step/step.js';
import { refuseEvicted } from './guard.js';
import { fenced } from '../../../lease/rolloutLease.js';
import { counted } from '../../../runtime/words.js';
import { placeOnOtherHosts } from './otherHosts.js';
import { keepSnapshotsInPlace } from './snapshots.js';
import { gib } from '../../../runtime/sizes.js';

/** How often the request is repeated when nothing moves. */
const ASK_AGAIN = 2;
/** Milliseconds without any change before the request is repeated, for replicas that have no new copy yet. */
const STALLED = 20_000;
/**
 * The same while LINSTOR deletes the old replicas, or when a new copy exists and another request would create one more.
 */
const STALLED_AFTER_COPY = 10 * 60_000;
/** Progress is reported in steps of this many percent. */
const PERCENT_STEP = 5;

/**
 * Asks LINSTOR to evacuate the node. @returns undefined when LINSTOR did not answer in time. It may have accepted the
 * request anyway, so the caller must watch the replicas.
 */
export async function requestEvacuation(step: Step, linstor: Linstor): Promise<LinstorEntry[] | undefined> {
  await keepSnapshotsInPlace(step, linstor);
  try {
    await placeOnOtherHosts(step, linstor);
    return await fenced(step, () => linstor.evacuate(step.node.name));
  } catch (error) {
    if (!(error instanceof LinstorUnreachable)) throw error;
    step.report(`${messageOf(error)}; it may have accepted the request: watching the replicas`);
    return undefined;
  }
}

/** Follows an evacuation: reports progress, and repeats the request when it has stalled. */
export class EvacuationWatch {
  /** A controller that has just started has no sizes yet. */
  private total = 0;
  /** In percent. DRBD reports no share for a moment when a sync begins or ends. */
  private done = 0;
  /** When LINSTOR last answered a request or changed anything. */
  private movedAt: number;
  private seen = '';
  private askedAgain = 0;
  private flagged = true;

  /** @param before replica counts from before the evacuation, as recorded in the lease. */
  constructor(
    private readonly step: Step,
    private readonly linstor: Linstor,
    private readonly before: Record<string, number>,
  ) {
    this.movedAt = step.ctx.clock.elapsed();
  }

  async look(): Promise<PollResult<void>> {
    const { node, settings } = this.step;
    const { linstor } = this;
    const [resources, nodes] = await Promise.all([linstor.resources(), linstor.nodes()]);
    const left = replicasToMove({ nodes, resources }, node.name, guardedPools(settings));
    if (left.length === 0) return { done: undefined };
    const satellite = findNamed(nodes, node.name);
    if (satellite) refuseEvicted(satellite);
    this.noteFlag(satellite !== undefined && hasFlag(satellite, 'EVACUATE'));
    await this.askAgainWhenStalled(resources, left);
    return { waiting: this.progress(resources, left), left: { replicas: left.length, ...leftToSync(resources) } };
  }

  /** A cleared flag does not end the evacuation: LINSTOR still moves the replicas that it has started to move. */
  private noteFlag(flagged: boolean): void {
    if (this.flagged && !flagged) {
      this.step.report('the flag EVACUATE was cleared, as the Piraeus operator does: LINSTOR still moves the replicas');
    }
    this.flagged = flagged;
  }

  private progress(resources: LinstorResource[], left: LinstorResource[]): string {
    const size = sumBy(left, sizeOf);
    const remaining = sumBy(left, (replica) => sizeOf(replica) * (1 - this.share(resources, replica)));
    this.total = Math.max(this.total, size);
    const percent = this.total > 0 ? (100 * (this.total - remaining)) / this.total : 0;
    this.done = Math.max(this.done, Math.floor(percent / PERCENT_STEP) * PERCENT_STEP);
    const names = left.map(({ name }) => name);
    const isStalled = this.step.ctx.clock.elapsed() - this.movedAt >= STALLED;
    const wrong = isStalled ? faults(resources.filter(({ name }) => names.includes(name))) : [];
    const why = wrong.length > 0 ? `, and LINSTOR has faults: ${listed(wrong, 3)}` : '';
    return `${counted(left.length, 'replica')} to move: ${this.done} % of ${gib(this.total)} done (${listed(names)})${why}`;
  }

  private async askAgainWhenStalled(resources: LinstorResource[], left: LinstorResource[]): Promise<void> {
    const { clock } = this.step.ctx;
    const seen = fingerprint(resources, left);
    if (seen !== this.seen || left.some((replica) => moves(resources, replica))) this.movedAt = clock.elapsed();
    this.seen = seen;
    const copied = left.some((replica) => this.hasNewCopy(resources, replica));
    const idle = clock.elapsed() - this.movedAt;
    if (idle < STALLED || this.askedAgain >= ASK_AGAIN) return;
    if (copied && idle < STALLED_AFTER_COPY && !(await this.areForgotten(resources, left))) return;
    this.askedAgain += 1;
    this.step.report('no replica moves: asking LINSTOR again to evacuate the node');
    const entries = (await requestEvacuation(this.step, this.linstor)) ?? [];
    // Count from the answer: LINSTOR answers only when every satellite has applied the change, which may take minutes.
    this.movedAt = clock.elapsed();
    const trouble = entries.filter(({ severity }) => severity === 'error' || severity === 'warning');
    if (trouble.length > 0) this.step.report(`LINSTOR answered: ${answerText(trouble)}`);
  }

  /**
   * A controller that has restarted no longer deletes the old replicas, and a killed run may only have placed the new ones.
   * Another request makes no further copy of a replica that is surplus.
   */
  private async areForgotten(resources: LinstorResource[], left: LinstorResource[]): Promise<boolean> {
    if (left.some((replica) => hasFlag(replica, ...DELETING))) return false;
    const [groups, definitions] = await Promise.all([this.linstor.groups(), this.linstor.definitions()]);
    return left
      .filter((replica) => this.hasNewCopy(resources, replica))
      .every(
        (replica) =>
          goodCopies(resources, replica) >= (wantedPlaces({ groups, definitions }, replica.name) ?? Infinity),
      );
  }

  /** How much of a replica has been copied to its new node, 0 to 1. */
  private share(resources: LinstorResource[], replica: LinstorResource): number {
    if (goodCopies(resources, replica) >= (this.before[replica.name] ?? Infinity)) return 1;
    return Math.max(0, ...peersOf(resources, replica).map((copy) => receivedShare(copy) ?? 0));
  }

  private hasNewCopy(resources: LinstorResource[], replica: LinstorResource): boolean {
    const others = peersOf(resources, replica).filter(isDiskful).length;
    return others > 0 && others >= (this.before[replica.name] ?? Infinity);
  }
}

function moves(resources: LinstorResource[], replica: LinstorResource): boolean {
  return peersOf(resources, replica).some((copy) => runningSyncs(copy).length > 0);
}

/** What LINSTOR shows of the replicas that are left and of their copies: after any difference, no request is repeated yet. */
function fingerprint(resources: LinstorResource[], left: LinstorResource[]): string {
  const shown = left.flatMap((replica) => [replica, ...peersOf(resources, replica)]);
  return JSON.stringify(
    shown.map(({ name, node_name, flags, volumes }) => [name, node_name, flags, volumes?.map(({ state }) => state)]),
  );
}

function goodCopies(resources: LinstorResource[], replica: LinstorResource): number {
  return peersOf(resources, replica).filter((copy) => isDiskful(copy) && isUpToDate(copy)).length;
}
