import { answerText, type Linstor } from '../client/client.js';
import { readSatellites } from '../placement.js';
import { faults, hasFlag, isLeftover, leftToSync, nodeFaults, unsettled } from '../rules.js';
import { listed, messageOf } from '../../../runtime/errors.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import { StoppedWaiting, type Step } from '../../../step/step.js';
import { guardedLinstor, callController } from '../controller.js';
import { waitForLinstor, refuseEvicted } from './guard.js';
import { forgetSatellite } from './forgetSatellite.js';
import { LINSTOR } from '../linstor.js';
import { waitForPools } from './pools.js';
import { openToReplicas } from './target.js';
import { returnTieBreakers } from './tieBreakers.js';
import { absentNodes, excusedNodes } from '../../../node/brokenNodes.js';
import { Downloads } from '../../../node/downloads.js';
import { fenced, requireLease, recordProgress } from '../../../lease/rolloutLease.js';
import { counted, ended } from '../../../runtime/words.js';
import { refusalsAbout } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { readLostReplicas, replaceLostReplicas } from './lostNode.js';

const refusal = refusalsAbout('storage');

/** Milliseconds that a fault may last while nothing moves. After that LINSTOR will not repair it without help. */
const FAULTY_AT_REST = 60_000;
/** Milliseconds for a satellite without data to connect. Its node may no longer run one. */
const EMPTY_SATELLITE_CONNECTS = 180_000;

/** Waits until LINSTOR moves no data and reports no fault. @throws Refusal with what is left. */
export async function waitUntilSettled(step: Step, linstor: Linstor, when: string): Promise<void> {
  const { clock } = step.ctx;
  const away = [step.node.name, ...(await excusedNodes(step))];
  const members = await absentNodes(step);
  let restedAt: number | undefined;
  const look = async (): Promise<PollResult<void>> => {
    const view = await readSatellites(linstor);
    const { resources } = view;
    const moving = unsettled(resources, members);
    if (moving.length > 0) {
      restedAt = undefined;
      // Without the percentage, which would print a new line of progress at every check.
      const names = moving.sort().map((text) => text.replace(/\([\d.]+%\)/g, ''));
      const left = { moving: moving.length, ...leftToSync(resources) };
      return { waiting: `LINSTOR still moves ${listed(names, 3)}`, left };
    }
    const wrong = [...faults(resources, members), ...nodeFaults(view, away)];
    if (wrong.length === 0) return { done: undefined };
    restedAt ??= clock.elapsed();
    if (clock.elapsed() - restedAt >= FAULTY_AT_REST)
      throw refusal('linstor-faulty', {
        object: 'LINSTOR',
        message: `LINSTOR has faults ${when}: ${ended(listed(wrong))}`,
      });
    return { waiting: `LINSTOR has faults: ${listed(wrong, 3)}` };
  };
  const timeout = step.settings.linstorSettleTimeout;
  const failure = `LINSTOR did not finish moving data ${when}`;
  await waitForLinstor(step, { failure, setting: 'linstor.settleTimeout', timeout, look, endsAfterCtrlC: true });
}

/**
 * Restores the node in LINSTOR: waits for its satellite, cancels the evacuation that this rollout requested, and waits
 * until all data has moved without a fault. If the node never left (`pendingRestore` is false), nothing is changed.
 */
export async function rejoinLinstor(step: Step, pendingRestore: boolean): Promise<Record<string, string>> {
  const linstor = guardedLinstor(step);
  if (!linstor) return { linstor: 'not guarded' };
  const progress = pendingRestore ? (await requireLease(step)).progress : undefined;
  const hasDroppedDisk = progress?.hadSatellite === true && step.node.satellite === false;
  if (hasDroppedDisk) await forgetUnlessOnline(step, linstor);
  if (!(await waitForSatellite(step, linstor))) {
    // It would keep the flags of our evacuation. If its pod starts after all, Piraeus registers it again.
    if (progress?.evacuated) await forgetUnlessOnline(step, linstor);
    return { linstor: 'no satellite' };
  }
  const node = await callController(step, () => linstor.node(step.node.name));
  if (node) refuseEvicted(node);
  const flagged = node !== undefined && hasFlag(node, 'EVACUATE');
  if (flagged && !progress?.evacuated)
    step.report('someone else has asked LINSTOR to evacuate the node, and that continues');
  if (!progress) return { linstor: 'online' };
  if (flagged && progress.evacuated) await restoreNode(step, linstor);
  const kept = progress.keeps?.includes(LINSTOR) === true;
  if (!hasDroppedDisk) await waitForPools(step, linstor, kept);
  await openToReplicas(step, linstor, node);
  await replaceLostReplicas(step, linstor, progress.places);
  await returnTieBreakers(step, linstor);
  if (kept) {
    await assertReplicaCounts(step, linstor, progress.places);
    step.report('its data disk is back: the replicas receive what has changed');
    return { linstor: 'online, with its data' };
  }
  try {
    await waitUntilSettled(step, linstor, 'after the node came back');
  } catch (error) {
    // The node can get its pods back meanwhile. The health checks keep the lease until LINSTOR has finished.
    if (error instanceof StoppedWaiting) return { linstor: 'restored, still copying' };
    throw error;
  }
  await assertReplicaCounts(step, linstor, progress.places);
  step.report('all data is in place, and LINSTOR has no faults');
  return { linstor: 'restored' };
}

/**
 * A VM without a data disk gets no DRBD, so LINSTOR would list its satellite as OFFLINE for ever. If the owner runs one
 * there without a disk, Piraeus registers it again.
 */
async function forgetUnlessOnline(step: Step, linstor: Linstor): Promise<void> {
  const node = await callController(step, () => linstor.node(step.node.name));
  if (node?.connection_status !== 'ONLINE') await forgetSatellite(step);
}

/** @returns false for a node that has no satellite and needs none. */
async function waitForSatellite(step: Step, linstor: Linstor): Promise<boolean> {
  const { node, settings, ctx } = step;
  const began = ctx.clock.elapsed();
  const look = async (): Promise<PollResult<boolean>> => {
    const found = await linstor.node(node.name);
    if (!found) return node.satellite === false ? { done: false } : { waiting: 'its satellite is not registered yet' };
    if (found.connection_status === 'ONLINE') return { done: true };
    const isUnneeded = node.satellite === false && isLeftover(await readSatellites(linstor), node.name);
    if (isUnneeded && ctx.clock.elapsed() - began >= EMPTY_SATELLITE_CONNECTS) return { done: false };
    // An evicted satellite stays offline until an operator restores it.
    if (!isUnneeded) refuseEvicted(found);
    return { waiting: `its satellite is ${found.connection_status}` };
  };
  const timeout = settings.linstorSettleTimeout;
  const downloads = new Downloads(step, timeout);
  return waitForLinstor(step, {
    failure: 'The LINSTOR satellite was not ONLINE',
    setting: 'linstor.settleTimeout',
    timeout,
    look: async () => downloads.with(await look()),
  });
}

/** Cancels the evacuation and checks that the flag is gone. Replicas that already move still finish. */
async function restoreNode(step: Step, linstor: Linstor): Promise<void> {
  const entries = await fenced(step, () => linstor.restore(step.node.name));
  const node = await callController(step, () => linstor.node(step.node.name));
  if (node && hasFlag(node, 'EVACUATE', 'EVICTED')) {
    const message = `LINSTOR did not end the evacuation: the node still has the flags ${node.flags?.join(', ')} (LINSTOR answered: ${answerText(entries)}).`;
    const fix = `end it yourself: linstor node restore ${step.node.name}`;
    throw refusal('linstor-satellite-flagged', { ...aboutNode(step.node.name), message, remedy: { fix } });
  }
  await recordProgress(step, { evacuated: false });
  step.report('the evacuation has ended in LINSTOR');
}

/** Reverts a failed evacuation. @returns the state after that, for the operator. */
export async function undoEvacuation(step: Step): Promise<string> {
  const { linstor } = step.session;
  if (!linstor || !step.settings.linstorGuardEnabled) return 'LINSTOR was not changed';
  const { progress } = await requireLease(step);
  if (!progress.evacuated) return 'LINSTOR was not changed';
  try {
    const node = await linstor.node(step.node.name);
    await openToReplicas(step, linstor, node);
    if (!node || !hasFlag(node, 'EVACUATE')) {
      await returnTieBreakers(step, linstor);
      await recordProgress(step, { evacuated: false });
      return 'LINSTOR no longer evacuates the node, but replicas that already move will finish';
    }
    await restoreNode(step, linstor);
    return 'the evacuation was cancelled, but replicas that already move will finish';
  } catch (error) {
    return `LINSTOR node ${step.node.name} may still be flagged EVACUATE (${messageOf(error)})`;
  }
}

/** @throws Refusal when a resource has fewer replicas than before the replacement. */
async function assertReplicaCounts(step: Step, linstor: Linstor, before: Record<string, number>): Promise<void> {
  const lost = (await readLostReplicas(step, linstor, before)).map(
    ({ name, has, wanted }) => `${name} has ${has} of ${counted(wanted, 'replica')}`,
  );
  if (lost.length === 0) return;
  const fix =
    'free space in a pool or add a node. To see why LINSTOR places none: linstor resource create --auto-place +1 RESOURCE';
  const message = `LINSTOR has fewer replicas than before: ${listed(lost)}.`;
  throw refusal('linstor-no-target', { object: 'LINSTOR', message, remedy: { fix } });
}
