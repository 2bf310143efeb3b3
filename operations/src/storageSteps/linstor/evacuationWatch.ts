import { describe, LinstorUnreachable, type Linstor } from '../../clients/linstor/client.js';
import type { LinstorEntry, LinstorResource, LinstorSnapshot } from '../../clients/linstor/types.js';
import { gib } from '../../storage/linstor/placement.js';
import {
  hasFlag,
  isDiskful,
  leftToSync,
  received,
  replicasToMove,
  sameName,
  sizeOf,
  syncing,
} from '../../storage/linstor/rules.js';
import { snapshotsOn } from '../../storage/linstor/snapshots.js';
import { guardedPools } from '../../runtime/settings.js';
import { listed, messageOf } from '../../runtime/errors.js';
import type { Look } from '../../runtime/waiting.js';
import type { Step } from '../../step/step.js';
import { refuseEvicted } from './guard.js';
import { fenced } from '../../lease/rolloutLease.js';
import type { NodeInProgress } from '../../lease/leaseRecord.js';
import { counted } from '../../runtime/words.js';

/** How often the request is repeated when nothing moves. */
const ASK_AGAIN = 2;
/** Milliseconds without any change before the request is repeated, for replicas that have no new copy yet. */
const STALLED = 20_000;
/**
 * The same when the new copies exist. LINSTOR then deletes the old replicas one after the other, and another request
 * could create one more copy.
 */
const STALLED_AFTER_COPY = 10 * 60_000;
/** Progress is reported in steps of this many percent. */
const PERCENT_STEP = 5;

/**
 * Asks LINSTOR to evacuate the node. @returns undefined when LINSTOR did not answer in time. It may have accepted the
 * request anyway, so the caller must watch the replicas.
 */
export async function requestEvacuation(step: Step, linstor: Linstor): Promise<LinstorEntry[] | undefined> {
  try {
    return await fenced(step, () => linstor.evacuate(step.node.name));
  } catch (error) {
    if (!(error instanceof LinstorUnreachable)) throw error;
    step.report(`${messageOf(error)}; it may have accepted the request: watching the replicas`);
    return undefined;
  }
}

/** Follows an evacuation: reports progress, and repeats the request when it has stalled. */
export class EvacuationWatch {
  private total: number | undefined;
  /** When LINSTOR last answered a request or changed anything. */
  private movedAt: number;
  private seen = '';
  private askedAgain = 0;
  private flagged = true;

  /** @param before replica counts and snapshots from before the evacuation, as recorded in the lease. */
  constructor(
    private readonly step: Step,
    private readonly linstor: Linstor,
    private readonly before: Pick<NodeInProgress, 'places' | 'snapshots'>,
  ) {
    this.movedAt = step.ctx.clock.elapsed();
  }

  async look(): Promise<Look<void>> {
    const { node, settings } = this.step;
    const { linstor } = this;
    const [resources, nodes] = await Promise.all([linstor.resources(), linstor.nodes()]);
    const left = replicasToMove({ nodes, resources }, node.name, guardedPools(settings));
    if (left.length === 0) return this.copied(await linstor.snapshots());
    const satellite = nodes.find(({ name }) => sameName(name, node.name));
    if (satellite) refuseEvicted(satellite);
    this.noteFlag(satellite !== undefined && hasFlag(satellite, 'EVACUATE'));
    await this.askAgainWhenStalled(resources, left);
    return { waiting: this.progress(resources, left), left: { replicas: left.length, ...leftToSync(resources) } };
  }

  /** LINSTOR deletes a snapshot from the node when its copy is complete. */
  private copied(snapshots: LinstorSnapshot[]): Look<void> {
    const here = snapshotsOn(snapshots, this.step.node.name);
    const left = here.filter((name) => this.before.snapshots?.includes(name));
    return left.length === 0
      ? { done: undefined }
      : { waiting: `snapshots to copy: ${listed(left)}`, left: { replicas: 0, snapshots: left.length } };
  }

  /** A cleared flag does not end the evacuation: LINSTOR still moves the replicas that it has started to move. */
  private noteFlag(flagged: boolean): void {
    if (this.flagged && !flagged) {
      this.step.report('the flag EVACUATE was cleared, as the Piraeus operator does: LINSTOR still moves the replicas');
    }
    this.flagged = flagged;
  }

  private progress(resources: LinstorResource[], left: LinstorResource[]): string {
    const remaining = left.reduce((sum, replica) => sum + sizeOf(replica) * (1 - share(resources, replica)), 0);
    this.total ??= left.reduce((sum, replica) => sum + sizeOf(replica), 0);
    const percent = this.total > 0 ? (100 * (this.total - remaining)) / this.total : 0;
    const done = Math.max(0, Math.floor(percent / PERCENT_STEP) * PERCENT_STEP);
    const names = left.map(({ name }) => name);
    return `${counted(left.length, 'replica')} to move: ${done} % of ${gib(this.total)} done (${listed(names)})`;
  }

  private async askAgainWhenStalled(resources: LinstorResource[], left: LinstorResource[]): Promise<void> {
    const { clock } = this.step.ctx;
    const seen = fingerprint(resources, left);
    if (seen !== this.seen || left.some((replica) => moves(resources, replica))) this.movedAt = clock.elapsed();
    this.seen = seen;
    const copied = left.some((replica) => this.hasNewCopy(resources, replica));
    const idle = clock.elapsed() - this.movedAt;
    if (idle < (copied ? STALLED_AFTER_COPY : STALLED) || this.askedAgain >= ASK_AGAIN) return;
    this.askedAgain += 1;
    this.step.report('no replica moves: asking LINSTOR again to evacuate the node');
    const entries = (await requestEvacuation(this.step, this.linstor)) ?? [];
    // Count from the answer: LINSTOR answers only when every satellite has applied the change, which may take minutes.
    this.movedAt = clock.elapsed();
    const trouble = entries.filter(({ severity }) => severity === 'error' || severity === 'warning');
    if (trouble.length > 0) this.step.report(`LINSTOR answered: ${describe(trouble)}`);
  }

  private hasNewCopy(resources: LinstorResource[], replica: LinstorResource): boolean {
    const others = copiesOf(resources, replica).filter(isDiskful).length;
    return others > 0 && others >= (this.before.places[replica.name] ?? Infinity);
  }
}

function copiesOf(resources: LinstorResource[], replica: LinstorResource): LinstorResource[] {
  return resources.filter((other) => other !== replica && sameName(other.name, replica.name));
}

function moves(resources: LinstorResource[], replica: LinstorResource): boolean {
  return copiesOf(resources, replica).some((copy) => syncing(copy).length > 0);
}

/** What LINSTOR shows of the replicas that are left and of their copies: after any difference, no request is repeated yet. */
function fingerprint(resources: LinstorResource[], left: LinstorResource[]): string {
  const shown = left.flatMap((replica) => [replica, ...copiesOf(resources, replica)]);
  return JSON.stringify(
    shown.map(({ name, node_name, flags, volumes }) => [name, node_name, flags, volumes?.map(({ state }) => state)]),
  );
}

/** How much of a replica has been copied to its new node, 0 to 1. */
function share(resources: LinstorResource[], replica: LinstorResource): number {
  return Math.max(0, ...copiesOf(resources, replica).map((copy) => received(copy) ?? 0));
}
