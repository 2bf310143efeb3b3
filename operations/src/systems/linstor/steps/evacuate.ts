import { answerText, type Linstor } from '../client/client.js';
import { LINSTOR_CODES, type LinstorEntry, type LinstorNode } from '../client/types.js';
import type { LinstorView } from '../placement.js';
import { diskfulOn, findNamed, isLeftover, placeCounts, replicasToMove, resourcesOn } from '../rules.js';
import { copySnapshots, dropSnapshots } from './snapshots.js';
import { guardedPools } from '../../../runtime/contract/settings.js';
import type { PollResult } from '../../../runtime/time/waiting.js';
import type { Step } from '../../../step/step.js';
import { LINSTOR, LinstorSystem } from '../linstor.js';
import { EvacuationWatch, requestEvacuation } from './evacuationWatch.js';
import { keptSystems } from '../../../storageSteps/keptStorage.js';
import { LINSTOR_POLL, callController } from '../controller.js';
import { errorsOf, waitForLinstor, refuseEvicted, waitForEvacuation } from './guard.js';
import { closeToReplicas } from './target.js';
import { waitUntilSettled } from './join.js';
import { batchOf } from '../../../step/batch.js';
import { excusedNodes } from '../../../node/brokenNodes.js';
import { otherMembersOut, requireLease, recordProgress } from '../../../lease/rolloutLease.js';
import { refusalsAbout, refuseBlockers } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { commandAfter } from '../../../runtime/findings/ways.js';
import { trustedStorage } from '../../../storageSteps/stepStorage.js';
import { linstorEvacuationFindings, faultFindings } from '../findings.js';
import { named, ended } from '../../../runtime/words.js';
import { forgetLostNode } from './lostNode.js';

const refusal = refusalsAbout('storage');

/** LINSTOR needs another request when a replica in use stopped the first. */
const EVACUATE_TRIES = 3;
/** Seconds for replicas to be released after the drain. */
const RELEASE_TIMEOUT = 120;

/** Moves the node's guarded replicas to other nodes. Returns when the node has none and LINSTOR reports no fault. */
export async function evacuateNode(step: Step): Promise<void> {
  const { linstor } = step.session;
  const view = (await trustedStorage(step)).systems.find((system) => system instanceof LinstorSystem)?.view;
  if (!linstor || !view) return;
  const node = findNamed(view.nodes, step.node.name);
  if (!node) return step.report('the node is not registered in LINSTOR, so it has no replicas to move');
  if (step.node.satellite === false && isLeftover(view, node.name))
    return step.report('its LINSTOR satellite is offline and holds nothing, so it has no replicas to move');
  refuseEvicted(node);
  if ((await keptSystems(step)).includes(LINSTOR)) {
    // The data disk outlives the VM, so LINSTOR only has to release its replicas.
    await waitUntilUnused(step, linstor);
    await recordProgress(step, { places: placeCounts(view.resources) });
    const hasReplicas = diskfulOn(view.resources, node.name).length > 0;
    const why = hasReplicas ? 'its replicas stay on its data disk' : 'it has no replicas';
    return step.report(`${why}, so there is nothing to move`);
  }
  if (step.settings.goneNodes?.includes(step.node.name)) return forgetLostNode(step, linstor, view);
  const { progress } = await requireLease(step);
  // Trust the lease, not the flag: the Piraeus operator clears the flag of an online node while LINSTOR keeps evacuating.
  if (progress.evacuated) step.report('this rollout already started the evacuation: resuming');
  else await startEvacuation(step, linstor, view, node);
  const watch = new EvacuationWatch(step, linstor, (await requireLease(step)).progress.places);
  await waitForEvacuation(step, 'The evacuation did not finish', () => watch.look());
  await waitUntilSettled(step, linstor, 'after the evacuation');
  await dropSnapshots(step, linstor);
  if (batchOf(step).length > 0) await assertNothingLeft(step, linstor);
  step.report(
    `evacuated: no replica left in ${guardedPools(step.settings).join(', ')}, no last copy in any pool, no faults`,
  );
}

/**
 * Anything left on a deleted machine becomes faulty in LINSTOR. The other members of a batch are deleted at the same
 * time, and their checks would fail on it. @throws Refusal when any resource is left, guarded or not.
 */
async function assertNothingLeft(step: Step, linstor: Linstor): Promise<void> {
  const resources = await callController(step, () => linstor.resources());
  const left = resourcesOn(resources, step.node.name).map(({ name }) => name);
  if (left.length === 0) return;
  throw refusal('not-planned', {
    ...aboutNode(step.node.name),
    message: `It cannot be replaced in a batch, because LINSTOR still has ${named(left)} on it.`,
    remedy: commandAfter('replace it alone', 'roll', '--nodes', step.node.name),
  });
}

async function startEvacuation(step: Step, linstor: Linstor, view: LinstorView, node: LinstorNode): Promise<void> {
  const away = await otherMembersOut(step);
  const next = { node: step.node.name, excused: await excusedNodes(step), away, kept: false, begun: false };
  refuseBlockers(
    // Do not place replicas on batch members: those are evacuated next.
    [...faultFindings(view, next), ...linstorEvacuationFindings(view, next.node, step.settings, batchOf(step))],
    { or: 'abort' },
  );
  await copySnapshots(step, linstor, view);
  // Recorded before the request: after a crash this proves that the flag is ours.
  await recordProgress(step, {
    evacuated: true,
    places: placeCounts(view.resources),
    ...(step.node.satellite && { hadSatellite: true }),
  });
  await closeToReplicas(step, linstor, node);
  await askToEvacuate(step, linstor);
}

/**
 * Repeats the request until LINSTOR accepts it. If a replica is in use, LINSTOR answers 'in use' and sets the flag
 * anyway. Then nothing moves until the next request, even after the replica is released.
 */
async function askToEvacuate(step: Step, linstor: Linstor): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    await waitUntilUnused(step, linstor);
    const entries = await requestEvacuation(step, linstor);
    if (!entries) return;
    const errors = errorsOf(entries);
    if (errors.length === 0) return refuseUnplaced(step, linstor, entries);
    const inUse = errors.every((entry) => entry.number === LINSTOR_CODES.inUse);
    if (!inUse || attempt === EVACUATE_TRIES)
      throw refusal('step-failed', {
        ...aboutNode(step.node.name),
        message: `LINSTOR refused to evacuate the node: ${ended(answerText(errors))}`,
      });
    step.report(`LINSTOR reports a replica in use: ${answerText(errors)}; retrying`);
    await step.ctx.clock.delay(LINSTOR_POLL, step.ctx.signal);
  }
}

/** The warning 'not evacuating' means that a replica stays on the node. That is accepted only for unguarded replicas. */
async function refuseUnplaced(step: Step, linstor: Linstor, entries: LinstorEntry[]): Promise<void> {
  const staying = entries.filter(
    (entry) => entry.severity === 'warning' && entry.number === LINSTOR_CODES.notEvacuating,
  );
  if (staying.length === 0) return;
  const [nodes, resources] = await callController(step, () => Promise.all([linstor.nodes(), linstor.resources()]));
  const pools = guardedPools(step.settings);
  const guarded = replicasToMove({ nodes, resources }, step.node.name, pools).map(({ name }) => name);
  const unguarded = resourcesOn(resources, step.node.name).filter(({ name }) => !guarded.includes(name));
  const serious = staying.filter((entry) => !unguarded.some(({ name }) => entry.message.includes(`'${name}'`)));
  if (serious.length > 0)
    throw refusal('linstor-no-target', {
      ...aboutNode(step.node.name),
      message: `LINSTOR has no new place for some of them: ${ended(answerText(serious))}`,
    });
  step.report(`unguarded replicas stay on the node: ${answerText(staying)}`);
}

async function waitUntilUnused(step: Step, linstor: Linstor): Promise<void> {
  const timeout = Math.min(RELEASE_TIMEOUT, step.settings.linstorEvacuationTimeout);
  const look = async (): Promise<PollResult<void>> => {
    const used = resourcesOn(await linstor.resources(), step.node.name).filter(({ state }) => state?.in_use);
    if (used.length === 0) return { done: undefined };
    return { waiting: `the node still uses ${named(used.map(({ name }) => name))}` };
  };
  await waitForLinstor(step, { failure: 'The drained node did not release its replicas', timeout, look });
}
