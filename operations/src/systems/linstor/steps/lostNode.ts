import { answerText, type Linstor } from '../client/client.js';
import { fenced, recordProgress } from '../../../lease/rolloutLease.js';
import { refusalsAbout, refuseBlockers } from '../../../runtime/findings/refusal.js';
import { aboutNode } from '../../../runtime/findings/subject.js';
import { counted, ended } from '../../../runtime/words.js';
import type { Step } from '../../../step/step.js';
import { lostNodeFindings } from '../findings.js';
import { type LinstorView, readView, wantedPlaces } from '../placement.js';
import { diskfulOn, placeCounts } from '../rules.js';
import { callController } from '../controller.js';
import { errorsOf } from './guard.js';
import { addOnOtherHost } from './otherHosts.js';

const refusal = refusalsAbout('storage');

/**
 * A node that has lost its disk with its VM cannot be evacuated, and its replicas would stay faulty for ever. So LINSTOR
 * forgets them. @throws Refusal if one of them is the last copy, which a backup may still bring back.
 */
export async function forgetLostNode(step: Step, linstor: Linstor, view: LinstorView): Promise<void> {
  const { name } = step.node;
  refuseBlockers(lostNodeFindings(view, name));
  const { length } = diskfulOn(view.resources, name);
  // A repeated step finds no replica, and must keep the counts of the first one.
  if (length > 0) await recordProgress(step, { places: placeCounts(view.resources) });
  // LINSTOR refuses this while the satellite is online.
  const errors = errorsOf(await fenced(step, () => linstor.lose(name)));
  if (errors.length > 0)
    throw refusal('step-failed', {
      ...aboutNode(step.node.name),
      message: `LINSTOR refused to forget the node: ${ended(answerText(errors))}`,
    });
  step.report(`LINSTOR has forgotten the node and its ${counted(length, 'replica')}, which other nodes have, too`);
}

/** The resources with fewer replicas than before. Not one that was deleted, or that LINSTOR has cut to its group's count. */
export async function readLostReplicas(
  step: Step,
  linstor: Linstor,
  before: Record<string, number>,
): Promise<{ name: string; has: number; wanted: number }[]> {
  const view = await callController(step, () => readView(linstor));
  const now = placeCounts(view.resources);
  return view.definitions
    .map(({ name }) => ({
      name,
      has: now[name] ?? 0,
      wanted: Math.min(before[name] ?? 0, wantedPlaces(view, name) ?? Infinity),
    }))
    .filter(({ has, wanted }) => has < wanted);
}

/**
 * Gives each resource as many replicas as it had before the node left, however they were lost. Safe to repeat. The join
 * compares the counts afterwards.
 */
export async function replaceLostReplicas(step: Step, linstor: Linstor, before: Record<string, number>): Promise<void> {
  for (const { name, has, wanted } of await readLostReplicas(step, linstor, before)) {
    let missing = wanted - has;
    while (missing > 0 && (await addOnOtherHost(step, linstor, name))) missing -= 1;
    const errors = missing > 0 ? errorsOf(await fenced(step, () => linstor.autoplace(name, wanted))) : [];
    step.report(
      errors.length > 0
        ? `LINSTOR has no place for another replica of ${name}: ${answerText(errors)}`
        : `LINSTOR replaces the lost replica of ${name}`,
    );
  }
}
