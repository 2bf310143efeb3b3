import { answerText, type Linstor } from '../client/client.js';
import type { LinstorResource } from '../client/types.js';
import { fenced } from '../../../lease/rolloutLease.js';
import { listed } from '../../../runtime/errors.js';
import { named } from '../../../runtime/words.js';
import { batchOf } from '../../../step/batch.js';
import type { Step } from '../../../step/step.js';
import { apartFrom, type NodeHosts } from '../../../storage/hosts.js';
import { NO_BALANCING } from '../linstor.js';
import { nodesWithPoolFor, readView, wantedPlaces, type LinstorView } from '../placement.js';
import { diskfulOf, diskfulOn, hasFlag, isDrbd, isUpToDate, LEAVING, leftToSync } from '../rules.js';
import { readNodeHosts } from '../../../vm/nodeHosts.js';
import { holdSettings } from '../../../storageSteps/storageSettings.js';
import { callController } from '../controller.js';
import { errorsOf, waitForEvacuation } from './guard.js';

/*
 * LINSTOR does not know which nodes share a host, and an evacuation takes only one list of targets for all of its volumes. So
 * where the choice matters, the new replica is placed first. The evacuation then finds the old one surplus, and deletes it.
 */

/** The nodes that have a resource's other replicas, and those that could get one more. */
interface Choice {
  resource: string;
  holders: string[];
  candidates: string[];
}

/**
 * Gives the node's volumes their next replicas on other hosts, and waits until these are UpToDate. Safe to repeat.
 * @throws LinstorUnreachable if a request gets no answer. LINSTOR may still carry it out.
 */
export async function placeOnOtherHosts(step: Step, linstor: Linstor): Promise<void> {
  const view = await callController(step, () => readView(linstor));
  const leaving = diskfulOn(view.resources, step.node.name).filter((replica) => needsSuccessor(view, replica));
  const choices = leaving.map(({ name }) => choiceOf(view, name, step.node.name));
  const hosts = await hostsFor(step, choices);
  const placed: string[] = [];
  for (const choice of choices.filter(hasAlternatives)) {
    const { resource, holders, candidates } = choice;
    const apart = apartFrom(holders, candidates, hosts).filter((node) => !batchOf(step).includes(node));
    if (apart.length === 0 || apart.length === candidates.length) continue;
    // LINSTOR would take the additional replica for a mistake.
    if (placed.length === 0) await holdSettings(step, [NO_BALANCING]);
    // It does not count the replicas that an earlier request has flagged.
    const counted = diskfulOf(view.resources, resource).filter((replica) => !hasFlag(replica, ...LEAVING));
    if (await placeAmong(step, linstor, resource, counted.length + 1, apart)) placed.push(resource);
  }
  if (placed.length === 0) return;
  step.report(`copying ${named(placed)} first, so that the replicas stay on different hosts`);
  await waitUntilCopied(step, linstor, placed);
}

/** Adds a replica in place of a lost one, on a host without any. @returns false if LINSTOR must, or may, choose alone. */
export async function addOnOtherHost(step: Step, linstor: Linstor, resource: string): Promise<boolean> {
  const choice = choiceOf(await callController(step, () => readView(linstor)), resource);
  const apart = apartFrom(choice.holders, choice.candidates, await hostsFor(step, [choice]));
  if (apart.length === 0 || apart.length === choice.candidates.length) return false;
  return placeAmong(step, linstor, resource, choice.holders.length + 1, apart);
}

/** Whether the evacuation would make a new replica for this one, and none is being made yet. */
function needsSuccessor(view: LinstorView, replica: LinstorResource): boolean {
  const others = diskfulOf(view.resources, replica.name).filter((other) => other !== replica);
  const isMissing = others.length < (wantedPlaces(view, replica.name) ?? 0) && others.every(isUpToDate);
  return isDrbd(replica) && isMissing && !hasFlag(replica, 'DELETE');
}

function choiceOf(view: LinstorView, resource: string, leaving?: string): Choice {
  const all = diskfulOf(view.resources, resource).map(({ node_name: node }) => node);
  const candidates = nodesWithPoolFor(view, resource).filter((node) => !all.includes(node));
  return { resource, holders: all.filter((node) => node !== leaving), candidates };
}

function hasAlternatives({ holders, candidates }: Choice): boolean {
  return holders.length > 0 && candidates.length > 1;
}

function hostsFor(step: Step, choices: Choice[]): Promise<NodeHosts> {
  const nodes = choices.filter(hasAlternatives).flatMap(({ holders, candidates }) => [...holders, ...candidates]);
  return nodes.length > 0 ? readNodeHosts(step.session, [...new Set(nodes)]) : Promise.resolve(new Map());
}

/** The rules of the resource's group still apply. @returns false if they, or the free space, allow none of the nodes. */
async function placeAmong(
  step: Step,
  linstor: Linstor,
  resource: string,
  replicas: number,
  nodes: string[],
): Promise<boolean> {
  const errors = errorsOf(await fenced(step, () => linstor.autoplace(resource, replicas, nodes)));
  if (errors.length > 0)
    step.report(`LINSTOR did not put ${resource} on ${nodes.join(' or ')}, and chooses itself: ${answerText(errors)}`);
  return errors.length === 0;
}

/** Before that, an evacuation would make one more replica. */
function waitUntilCopied(step: Step, linstor: Linstor, resources: string[]): Promise<void> {
  return waitForEvacuation<void>(step, 'The evacuation did not finish', async () => {
    const replicas = (await linstor.resources()).filter(
      ({ name, node_name: node }) => resources.includes(name) && node !== step.node.name,
    );
    const open = resources.filter((name) => !diskfulOf(replicas, name).every(isUpToDate));
    if (open.length === 0) return { done: undefined };
    return { waiting: `LINSTOR still copies ${listed(open)}`, left: leftToSync(replicas) };
  });
}
