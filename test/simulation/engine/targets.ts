import type { EngineModel, Entry, Goal } from './model';
import { VM_TYPE } from './program';

/*
 * What the real engine refuses in a targeted update. test/extended/engine/targets.test.ts shows the same refusals with the real one.
 */

/** @throws Error before anything is changed. @param goals all that the program describes. */
export function refuseTargets(entries: Entry[], goals: Goal[], targets: string[]): void {
  const exists = (urn: string): boolean => entries.some((entry) => entry.urn === urn);
  for (const urn of targets)
    if (!exists(urn) && !goals.some((goal) => goal.urn === urn))
      throw new Error(`Target '${urn}' could not be found in the stack.`);
  for (const { urn, dependencies = [] } of goals.filter((goal) => targets.includes(goal.urn)))
    for (const needed of dependencies.filter((one) => !exists(one) && !targets.includes(one)))
      throw new Error(`Resource '${urn}' depends on '${needed}' which was was not specified in --target list.`);
}

/**
 * What the end of an update deletes, in that order: old copies, and what the program lacks.
 * @param before the state before the update. @throws Error if one of them is no target, but depends on one.
 */
export function deletions(before: Entry[], entries: Entry[], goals: Goal[], targets: string[] | undefined): Entry[] {
  const lacking = entries.filter((entry) => entry.delete === true || !goals.some(({ urn }) => urn === entry.urn));
  if (!targets) return lacking.toReversed();
  const reached = new Set(targets);
  for (const { urn, parent = '', dependencies = [] } of before)
    if ([parent, ...dependencies].some((one) => reached.has(one))) reached.add(urn);
  const stranger = lacking.find(({ urn }) => reached.has(urn) && !targets.includes(urn));
  if (stranger) throw new Error(`Resource '${stranger.urn}' will be destroyed but was not specified in --target list.`);
  return lacking.filter(({ urn }) => targets.includes(urn)).reverse();
}

/** @throws Error if the engine would not accept the state that it has written. */
export function refuseBrokenState(entries: Entry[]): void {
  for (const { urn, dependencies = [] } of entries)
    for (const needed of dependencies.filter((one) => !entries.some((entry) => entry.urn === one)))
      throw new Error(`snapshot integrity failure: resource ${urn}'s dependency ${needed} refers to missing resource`);
}

/** The replacement of a VM also reaches what depends on it and is no target. */
export function targeted(model: EngineModel, goals: Goal[], target: string[]): Goal[] {
  const vm = goals.filter(({ type, urn }) => type === VM_TYPE && target.includes(urn));
  const isReplaced = model.preview(vm).some(({ op }) => op === 'replace');
  return goals.filter(({ urn, ids }) => target.includes(urn) || (isReplaced && ids !== undefined));
}
