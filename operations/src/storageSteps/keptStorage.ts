import { sumBy } from 'es-toolkit/math/sumBy';
import { sum } from 'es-toolkit/math/sum';
import { listed } from '../runtime/errors.js';
import type { PollResult } from '../runtime/time/waiting.js';
import type { Departure, StorageObstacle, Rebuild, StorageSystem } from '../storage/backend.js';
import { readKeptPlaces, staysOnDataDisk, unconfirmedPlaces, type KeptPlaces } from '../storage/dataDisk.js';
import { departureOf, obstaclesToLeaving } from '../storage/departure.js';
import { waitFor, type Step, successorOf } from '../step/step.js';
import { readNode } from '../node/cordon.js';
import { otherMembersOut, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { holdSettings, keepHolding } from './storageSettings.js';
import { storageNow, trustedStorage } from './stepStorage.js';
import { counted, ended } from '../runtime/words.js';
import type { Finding } from '../runtime/findings/finding.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { askedMachineOfStep, unlessDown } from '../node/unlessDown.js';
import { readStepFate, stepKeepsDisk } from './stepFate.js';
import { isKeptFate } from '../dataDisk/fate.js';
import { effectsOf, isDrained } from '../runtime/contract/nodeChange.js';
import { gib } from '../runtime/sizes.js';

const refusal = refusalsAbout('storage');

/*
 * A node whose data disk outlives its VM takes its data with it: nothing is moved away. The storage systems must only do
 * without it for some minutes, and be complete again before the next node leaves.
 */

/** Milliseconds between two checks. */
const POLL = 10_000;
/** Progress is reported in steps of this many percent. */
const PERCENT_STEP = 5;

/**
 * What stays on the data disk, from the lease if an earlier run has recorded it: by now, the machine may be off. If it
 * is down, see `unconfirmedPlaces`.
 */
export async function keptPlacesOf(step: Step): Promise<KeptPlaces> {
  const { progress } = await requireLease(step);
  if (progress.dataDisk) return { ...unconfirmedPlaces(step.settings), ...progress.dataDisk };
  const { talos } = step.session;
  // Not the contents of a disk that the next VM gives up: its join would wait for them.
  const { dataSlots } = successorOf(step);
  const answer = await unlessDown(askedMachineOfStep(step), 'what is on its data disk', () =>
    Promise.all([
      readKeptPlaces(talos, step.node.address, step.settings.dataMounts?.[step.node.name]),
      talos.dataDiskContents(step.node.address, dataSlots),
    ]),
  );
  if (!answer) {
    step.report('cannot find out which directories are on its data disk, because the machine is down', 'routine');
    return unconfirmedPlaces(step.settings, step.node.name);
  }
  const [places, contents] = answer;
  const boot = (await readNode(step))?.status?.nodeInfo?.bootID;
  await recordProgress(step, { dataDisk: { ...places, contents, ...(boot !== undefined && { boot }) } });
  return places;
}

/** Not for a node that keeps running, and not for a whole host: the other hosts may have no room for its copies. */
export function alwaysEvacuates({ settings, ctx }: Step): boolean {
  return settings.alwaysEvacuate === true && ctx.host === undefined && isDrained(ctx.change);
}

/**
 * Names of the storage systems whose copies on this node all stay on its data disk. Recorded in the lease.
 * @param again ignores the record: an interrupted change in place may have kept copies on the system disk, too.
 */
export async function keptSystems(step: Step, again = false): Promise<string[]> {
  if (!stepKeepsDisk(step)) return [];
  const { progress } = await requireLease(step);
  if (progress.keeps && !again) return progress.keeps;
  const [{ systems }, places] = await Promise.all([trustedStorage(step), keptPlacesOf(step)]);
  const { name } = step.node;
  const keeps = systems
    .filter(({ evacuation }) => !(evacuation && (progress.evacuated || alwaysEvacuates(step))))
    // An in-place change keeps all disks.
    .filter((system) => effectsOf(step.ctx.change).vm === 'kept' || staysOnDataDisk(system, name, places))
    .map((system) => system.name);
  await recordProgress(step, { keeps });
  for (const system of systems.filter((one) => keeps.includes(one.name) && one.copies(name).length > 0))
    step.report(describeKept(system, name, staysOnDataDisk(system, name, places) ? 'data disk' : 'machine'));
  return keeps;
}

function describeKept(system: StorageSystem, node: string, keeper: string): string {
  const copies = system.copies(node);
  const bytes = sumBy(copies, (copy) => copy.bytes);
  return `its ${keeper} keeps ${counted(copies.length, 'copy', 'copies')} (${system.name}${bytes > 0 ? `, ${gib(bytes)}` : ''})`;
}

/**
 * Prepares the storage systems for some minutes without the node. @param waits false if it is already away: then its
 * volumes are as available as they will be. @throws Refusal, see `waitUntilDispensable`.
 */
export async function prepareAbsence(step: Step, waits: boolean): Promise<void> {
  if (!stepKeepsDisk(step)) await forgetDataDisk(step);
  const departure = await departureOfStep(step);
  const systems =
    waits && isDrained(step.ctx.change)
      ? await waitUntilItMayLeave(step, departure)
      : (await trustedStorage(step)).systems;
  const keeps = await keptSystems(step, true);
  await holdSettings(
    step,
    systems.flatMap((system) => system.settings?.(step.node.name, keeps.includes(system.name), departure) ?? []),
  );
}

/** The stack file may have changed since a killed run: then the next machine has another disk. */
async function forgetDataDisk(step: Step): Promise<void> {
  const { progress } = await requireLease(step);
  if (progress.dataDisk || progress.keeps)
    await recordProgress(step, { keeps: [], dataDisk: { paths: [], contents: [] } });
}

/**
 * Waits until every volume stays available without the node, except those that only this node has.
 * @throws Refusal when a volume would become unavailable, or when nothing advances for a long time.
 */
export async function waitUntilDispensable(step: Step, drained: boolean): Promise<void> {
  const others = await otherMembersOut(step);
  await waitForObstacles(step, (systems) =>
    systems.flatMap((system) => system.obstacles?.(step.node.name, { others, drained }) ?? []),
  );
}

async function departureOfStep(step: Step): Promise<Departure> {
  const fate = await readStepFate(step);
  const way = {
    action: step.ctx.change.action,
    isDiskKept: isKeptFate(fate),
    isDiskReattached: fate === 'reattached',
  };
  return departureOf(way, way.isDiskKept ? await keptPlacesOf(step) : { paths: [] });
}

async function waitUntilItMayLeave(step: Step, departure: Departure): Promise<StorageSystem[]> {
  const { node } = step;
  const others = await otherMembersOut(step);
  const circumstances = { settings: step.settings, others, evacuates: alwaysEvacuates(step) };
  const systems = await waitForObstacles(step, (all) => obstaclesToLeaving(all, node.name, departure, circumstances));
  for (const notice of systems.flatMap((system) => system.notices?.(node.name, departure) ?? []))
    step.report(`${notice.message} ${notice.next?.text ?? ''}`);
  return systems;
}

/** @returns the storage systems when no obstacle is left. */
function waitForObstacles(step: Step, find: (systems: StorageSystem[]) => StorageObstacle[]): Promise<StorageSystem[]> {
  return waitWhileMoving(step, 'Some volumes are not yet available without this node', async () => {
    const { systems } = await trustedStorage(step);
    const obstacles = find(systems);
    const lasting = obstacles.filter(({ temporary }) => !temporary);
    refuseBlockers(
      lasting.map((one): Finding => ({ severity: 'blocker', topic: 'storage', ...one })),
      { next: 'resume' },
    );
    return [obstacles.map(({ object, message, found = message }) => `${object}: ${found}`), systems];
  });
}

/**
 * Waits until the copies on the returned node are complete. There is no timeout while they make progress, however
 * long that takes. @returns the bytes that were copied to the node.
 */
export async function waitUntilComplete(step: Step): Promise<number> {
  const { keeps = [] } = (await requireLease(step)).progress;
  if (keeps.length === 0) return 0;
  const progress = new CopiedBytes();
  await waitWhileMoving(step, `The copies on ${step.node.name} are not complete`, async () => {
    await keepHolding(step);
    const systems = (await storageNow(step)).systems.filter(({ name }) => keeps.includes(name));
    return [
      progress.note(systems.flatMap((system) => system.rebuilds?.(step.node.name, step.settings.goneNodes) ?? [])),
      systems,
    ];
  });
  step.report(
    `all copies on its data disk are complete: ${gib(progress.copied)} were copied to it`,
    progress.copied > 0 ? undefined : 'routine',
  );
  return progress.copied;
}

/** What copies were missing at most, and what is left of it. */
class CopiedBytes {
  private readonly most = new Map<string, number>();

  get copied(): number {
    return sum([...this.most.values()]);
  }

  /** @returns what is left, as text. */
  note(rebuilds: Rebuild[]): string[] {
    for (const { copy, bytes } of rebuilds) this.most.set(copy, Math.max(bytes, this.most.get(copy) ?? 0));
    const left = sumBy(rebuilds, ({ bytes }) => bytes);
    if (left === 0) return rebuilds.map(({ copy, state }) => `${copy}: ${state}`);
    const percent = Math.floor((100 * (1 - left / this.copied)) / PERCENT_STEP) * PERCENT_STEP;
    return [`${percent} % of ${gib(this.copied)} copied`, ...rebuilds.map(({ copy }) => copy)];
  }
}

/**
 * Storage that makes no progress for linstorSettleTimeout does not recover without help.
 * @param look returns what is open, as text, and the systems that work on it. @throws Refusal after that time.
 */
function waitWhileMoving(
  step: Step,
  failure: string,
  look: () => Promise<[open: string[], systems: StorageSystem[]]>,
): Promise<StorageSystem[]> {
  let waiting = '';
  return waitFor(step, {
    timeout: step.settings.linstorSettleTimeout,
    every: POLL,
    endsAfterCtrlC: true,
    look: async (): Promise<PollResult<StorageSystem[]>> => {
      const [open, systems] = await look();
      if (open.length === 0) return { done: systems };
      const left = Object.fromEntries(systems.flatMap((system) => Object.entries(system.left?.() ?? {})));
      waiting = listed(open);
      return { waiting, left: { ...left, open: open.length } };
    },
    onTimeout: ({ seconds }) => {
      const next = { fix: 'repair the storage system', note: 'A rollback of the node does not help' };
      const setting = step.session.linstor ? ' (linstor.settleTimeout)' : '';
      const message = `${failure}, and the storage has made no progress for ${seconds} s${setting}: ${ended(waiting)}`;
      throw refusal('step-timed-out', { ...aboutNode(step.node.name), message, remedy: next });
    },
  });
}
